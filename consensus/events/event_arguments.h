/* SPDX-License-Identifier: Apache-2.0 */
/* The arguments of an event, as callers write them and as the state stores them. Pure. */
#ifndef DROVER_CONSENSUS_EVENTS_EVENT_ARGUMENTS_H
#define DROVER_CONSENSUS_EVENTS_EVENT_ARGUMENTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

/* The fields of EventArguments, which proto/cluster/event.proto explains. */
/* clang-format off */
#define EVENT_TEXT_ARGUMENTS(X) \
    X(vm) X(host) X(reason) X(disk) X(source) X(target) X(peer) X(action) X(cause) X(location) X(previous) X(image) \
    X(snapshot) X(site) X(local_vm) X(user) X(token) X(group) X(role) X(tag) X(cluster) X(address) X(fallback) \
    X(device) X(part) X(advice) X(fence_agent) X(task) X(unit) X(version) X(channel) X(mail_to) X(syslog) \
    X(source_encryption) X(target_encryption) X(network) X(pool)
#define EVENT_NUMBER_ARGUMENTS(X) \
    X(epoch) X(count) X(bytes) X(duration_ms) X(unix_ms) X(source_id) X(index) X(total) X(more) X(previous_bytes) \
    X(downtime_us) X(watchdog_ms) X(percent) X(days) X(weekday) X(minute) X(cpus) X(packages) X(reboots) X(offset) \
    X(vlan)
#define EVENT_FLAG_ARGUMENTS(X) \
    X(enabled) X(witness) X(rebooted) X(restarts) X(fence_agent_tested) X(ahead) X(webhook) X(with_disks) X(rdma) \
    X(postcopy) X(target_lost) X(degraded) X(last) X(recurring) X(metadata) X(bin_used) X(removable) X(from_files) \
    X(source_off) X(scheduled) X(unclean) X(cancelled) X(truncated)
/* clang-format on */

#define EVENT_TEXT_MEMBER(name)   const char *name;
#define EVENT_NUMBER_MEMBER(name) uint64_t name;
#define EVENT_FLAG_MEMBER(name)   bool name;

struct reason;

/* Everything is borrowed. NULL is the same as an empty text. */
struct event_arguments {
    EVENT_TEXT_ARGUMENTS(EVENT_TEXT_MEMBER)
    EVENT_NUMBER_ARGUMENTS(EVENT_NUMBER_MEMBER)
    char *const *names;
    size_t name_count;
    Drover__EventChange *const *changes;
    size_t change_count;
    const Drover__UpdateOptions *options;
    const struct reason *why; /* for step_event(), in place of a `reason` that is not free text */
    EVENT_FLAG_ARGUMENTS(EVENT_FLAG_MEMBER)
};

/* EVENT_ARGUMENTS(.vm = name, .count = 2) */
#define EVENT_ARGUMENTS(...) (&(const struct event_arguments){__VA_ARGS__})
#define EVENT_NO_ARGUMENTS   .vm = NULL

#define EVENT_ARGUMENTS_BYTES_MAX 2048u /* packed, in an EventAdd */

/* The result points into what `given` points into. */
void event_arguments_borrow(const struct event_arguments *given, Drover__EventArguments *ret_arguments);

/*
 * Prepares an unpacked copy for the state: each text becomes one line of valid UTF-8 below ERROR_TEXT_SIZE, and a list
 * loses the items that no rendered text has room for.
 */
void event_arguments_clean(Drover__EventArguments *arguments);

/* Arguments above EVENT_ARGUMENTS_BYTES_MAX count as different. */
bool event_arguments_equal(const Drover__EventArguments *one, const Drover__EventArguments *other);

#endif
