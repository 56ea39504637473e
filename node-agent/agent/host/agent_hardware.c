/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/host/agent_hardware.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/kvm.h>
#include <openssl/sha.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/file.h"

#define CARDS_MAX 64u
#define LINE_SIZE 64u

static int compare_lines(const void *a, const void *b)
{
    return strcmp(a, b);
}

/* Cards alone: bridges, taps and VLANs come and go. */
static size_t read_cards(const char *root, char cards[CARDS_MAX][LINE_SIZE])
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/sys/class/net", root);
    DIR *folder = opendir(path);
    size_t count = 0;
    const struct dirent *entry = NULL;
    while (folder != NULL && count < CARDS_MAX && (entry = readdir(folder)) != NULL) {
        (void)snprintf(path, sizeof(path), "%s/sys/class/net/%s/device", root,
                       entry->d_name);
        if (entry->d_name[0] == '.' || access(path, F_OK) != 0) {
            continue;
        }
        (void)snprintf(path, sizeof(path), "%s/sys/class/net/%s/device/physfn", root,
                       entry->d_name);
        if (access(path, F_OK) == 0) {
            continue; /* a virtual function: it gets an address at each boot */
        }
        (void)snprintf(path, sizeof(path), "%s/sys/class/net/%s/address", root,
                       entry->d_name);
        (void)file_read_line(path, cards[count], LINE_SIZE);
        count += cards[count][0] != '\0';
    }
    if (folder != NULL) {
        (void)closedir(folder);
    }
    qsort(cards, count, LINE_SIZE, compare_lines);
    return count;
}

void agent_hardware_text(const char *root, char *ret_text, size_t size)
{
    char path[PATH_MAX], board[LINE_SIZE], cards[CARDS_MAX][LINE_SIZE];
    (void)snprintf(path, sizeof(path), "%s/sys/class/dmi/id/product_uuid", root);
    (void)file_read_line(path, board, LINE_SIZE);
    size_t count = read_cards(root, cards);
    ret_text[0] = '\0';
    if (board[0] == '\0' && count == 0) {
        return;
    }
    char all[(CARDS_MAX + 1) * (LINE_SIZE + 1)];
    size_t used = (size_t)snprintf(all, sizeof(all), "%s\n", board);
    for (size_t i = 0; i < count; i++) {
        used += (size_t)snprintf(all + used, sizeof(all) - used, "%s\n", cards[i]);
    }
    uint8_t digest[SHA256_DIGEST_LENGTH];
    (void)SHA256((const uint8_t *)all, used, digest);
    for (size_t i = 0; i < 16 && 2 * i + 2 < size; i++) {
        (void)snprintf(ret_text + 2 * i, size - 2 * i, "%02x", digest[i]);
    }
}

/* Only a vCPU can be asked. */
struct agent_clock agent_hardware_clock(void)
{
    struct agent_clock clock = {0};
    CLEANUP(cleanup_fd) int kvm = open("/dev/kvm", O_RDWR | O_CLOEXEC);
    CLEANUP(cleanup_fd) int vm = kvm < 0 ? -1 : ioctl(kvm, KVM_CREATE_VM, 0);
    CLEANUP(cleanup_fd) int vcpu = vm < 0 ? -1 : ioctl(vm, KVM_CREATE_VCPU, 0);
    int khz = vcpu < 0 ? -1 : ioctl(vcpu, KVM_GET_TSC_KHZ, 0);
    if (khz > 0) {
        clock.khz = (uint32_t)khz;
        clock.scales = ioctl(kvm, KVM_CHECK_EXTENSION, KVM_CAP_TSC_CONTROL) > 0;
    }
    return clock;
}
