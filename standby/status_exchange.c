/* SPDX-License-Identifier: Apache-2.0 */
#include "standby/status_exchange.h"

#include <poll.h>
#include <string.h>
#include <sys/socket.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "proto/reason_wire.h"
#include "proto/standby_protocol.h"

#define LOOK_MS  250 /* also the least between two that are taken */
#define AGAIN_MS 15000u
#define SILENT_S 60

/* What it has sent last. */
struct said {
    struct buffer news;
    uint64_t at_ms;
};

static int say(const struct jobs *view, const Drover__SiteView *site, struct said *said, int line)
{
    CLEANUP(buffer_done) struct buffer packed = {0};
    Drover__SiteNews news = *site->news;
    int rv = buffer_reserve(&packed, drover__site_news__get_packed_size(&news) + 1);
    packed.size = rv == 0 ? drover__site_news__pack(&news, packed.data) : 0;
    if (rv != 0 || (said->at_ms != 0 && clock_now_ms() - said->at_ms < AGAIN_MS && packed.size == said->news.size &&
                    memcmp(packed.data, said->news.data, packed.size) == 0)) {
        return rv;
    }
    const struct buffer before = said->news;
    said->news = packed;
    packed = before;
    said->at_ms = clock_now_ms();
    news.unix_ms = clock_wall_ms() + (uint64_t)view->now->clock_off_ms;
    return wan_link_send(line, &news);
}

static int hear(const struct jobs *view, uint64_t site_id, int line)
{
    CLEANUP(buffer_done) struct buffer data = {0};
    Drover__StandbyTold told = DROVER__STANDBY_TOLD__INIT;
    int rv = wan_link_read_bytes(line, STANDBY_NEWS_BYTES, &data);
    if (rv == 0) {
        told.site_id = site_id;
        told.news = (ProtobufCBinaryData){.len = data.size, .data = data.data};
        jobs_tell(view, &told);
        (void)poll(NULL, 0, LOOK_MS);
    }
    return rv;
}

/* Each direction has a process: else two long messages would wait for each other. */
static pid_t start_saying(struct jobs *view, uint64_t site_id, int line)
{
    struct said said = {0};
    pid_t parent = getpid(), pid = fork();
    if (pid != 0) {
        return pid;
    }
    for (int rv = 0; rv == 0 && getppid() == parent; (void)poll(NULL, 0, LOOK_MS)) {
        bool other = jobs_look(view);
        const Drover__SiteView *site = jobs_site(view, site_id);
        rv = site == NULL                                                          ? DROVER_ECLOSED
             : other || said.at_ms == 0 || clock_now_ms() - said.at_ms >= AGAIN_MS ? say(view, site, &said, line)
                                                                                   : 0;
    }
    (void)shutdown(line, SHUT_RDWR);
    _exit(0);
}

void status_exchange_exchange(struct jobs *view, uint64_t site_id, int line)
{
    const struct timeval limit = {.tv_sec = SILENT_S};
    (void)setsockopt(line, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit));
    for (int rv = start_saying(view, site_id, line) > 0 ? 0 : DROVER_ECLOSED; rv == 0;) {
        rv = hear(view, site_id, line);
    }
    (void)shutdown(line, SHUT_RDWR);
}

int status_exchange_call(struct jobs *view, const Drover__SiteView *site, const struct wan_link_pace *pace)
{
    CLEANUP(wan_link_close) struct wan_link line = WAN_LINK_NONE;
    Drover__StandbyHello hello = DROVER__STANDBY_HELLO__INIT;
    Drover__StandbyTold told = DROVER__STANDBY_TOLD__INIT;
    struct error err = {0};
    hello.call = DROVER__STANDBY_CALL__STANDBY_CALL_NEWS;
    int rv = wan_link_dial(site, NULL, pace, &hello, &line, &err);
    if (rv == 0) {
        status_exchange_exchange(view, site->site_id, line.fd);
        pace->pace->address++; /* another host may do better */
        return 0;
    }
    told.site_id = site->site_id;
    told.problem = err.text;
    told.problem_code = error_is(&err, WAN_LINK_REFUSED) ? PROBLEM(CONNECTION_REFUSED) : PROBLEM(OTHER);
    jobs_tell(view, &told);
    return rv;
}
