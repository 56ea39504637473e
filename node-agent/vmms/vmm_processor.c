/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/vmms/vmm_processor.h"

#include <stdio.h>
#include <string.h>
#include <uv.h>

#include "node-agent/child/child_run.h"

#define LIMIT_MS 2000u

bool vmm_processor_read(const char *line, struct vmm_processor *ret_processor)
{
    struct vmm_processor read = {0};
    char model[16] = "", digits[2 * sizeof(read.features) + 1] = "";
    unsigned level = 0;
    char word[2048] = "";
    struct cpu_traits traits;
    if (sscanf(line, "%15s %15s %512s %2047s", read.vendor, model, digits, word) < 3 || strlen(digits) % 2 != 0) {
        return false;
    }
    if (cpu_traits_parse(word, &traits)) {
        cpu_traits_format(&traits, read.traits);
    }
    size_t count = strlen(digits) / 2;
    for (size_t i = 0; i < count; i++) {
        unsigned value = 0;
        if (strspn(digits + 2 * i, "0123456789abcdef") < 2 || sscanf(digits + 2 * i, "%2x", &value) != 1) {
            return false;
        }
        read.features[i] = (uint8_t)value;
    }
    if (sscanf(model, "x86-64-v%1u", &level) != 1 && strcmp(model, "host") != 0) {
        return false;
    }
    *ret_processor = read;
    drover__processor__init(&ret_processor->told);
    ret_processor->told.vendor = ret_processor->vendor;
    ret_processor->told.level = level;
    ret_processor->told.features = (ProtobufCBinaryData){.data = ret_processor->features, .len = count};
    return true;
}

struct question {
    struct vmm_processor *processor;
    bool told;
};

static void on_done(void *owner, const struct child_run_end *end)
{
    struct question *question = owner;
    question->told = end->error == 0 && end->status == 0 && vmm_processor_read(end->output, question->processor);
}

bool vmm_processor_ask(const char *program, struct vmm_processor *ret_processor)
{
    static const struct child_run_ops ops = {.done = on_done};
    const char *const arguments[] = {program, "--processor", NULL};
    const struct child_run_order order = {.arguments = arguments, .limit_ms = LIMIT_MS};
    struct question question = {.processor = ret_processor};
    struct child_run *run = NULL;
    uv_loop_t loop; /* its own: nothing else happens meanwhile */
    if (uv_loop_init(&loop) != 0) {
        return false;
    }
    if (child_run_start(&loop, &order, &ops, &question, &run) == 0) {
        (void)uv_run(&loop, UV_RUN_DEFAULT);
    }
    (void)uv_loop_close(&loop); /* nothing is open in it any more */
    return question.told;
}
