/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzzer of the USB tablet: a guest's control requests, mixed with pointer events and reports. What must hold: no
 * crash, and every byte of an answer can be read.
 */
#include <string.h>

#include "base/check.h"
#include "tests/fuzz/fuzz_input.h"
#include "vmm/input/tablet.h"

#define ANSWER_MAX 256u

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void control_request(struct tablet *tablet, struct input *input)
{
    uint8_t setup[8], scratch[ANSWER_MAX], answer[ANSWER_MAX];
    const uint8_t *data = NULL;
    size_t size = 0;
    for (size_t i = 0; i < sizeof(setup); i++) {
        setup[i] = (uint8_t)take(input, 1);
    }
    if (tablet_request(tablet, setup, scratch, &data, &size) && size > 0) {
        CHECK(size <= ANSWER_MAX);
        memcpy(answer, data, size);
        CHECK(memcmp(answer, data, size) == 0);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct input input = {.data = data, .size = size};
    struct tablet tablet = {0};
    while (input.size > 0) {
        uint32_t order = take(&input, 1);
        if (order % 3 == 0) {
            control_request(&tablet, &input);
        } else if (order % 3 == 1) {
            uint32_t position = take(&input, 4);
            tablet_point(&tablet, (uint16_t)position, (uint16_t)(position >> 16), (int16_t)take(&input, 2), order / 3);
        } else {
            uint8_t report[TABLET_REPORT_SIZE];
            tablet_report(&tablet, report);
        }
        CHECK(tablet.click_count <= TABLET_CLICKS_MAX);
    }
    return 0;
}
