/* SPDX-License-Identifier: Apache-2.0 */
/* The connection to the other site and its messages (proto/standby.proto). All of it blocks. */
#ifndef DROVER_STANDBY_WAN_LINK_H
#define DROVER_STANDBY_WAN_LINK_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#include "proto/standby.pb-c.h"
#include "standby/tunnel.h"

struct buffer;
struct error;

#define WAN_LINK_SMALL_BYTES (64u << 10) /* of a message that is neither news nor a piece */

struct wan_link {
    int fd;    /* has the plain bytes; -1: it is closed */
    pid_t pid; /* of who is at its other end on this host; 0: nobody */
};

#define WAN_LINK_REFUSED "connection_refused" /* a reason of wan_link_dial() */

#define WAN_LINK_NONE ((struct wan_link){.fd = -1})

/* What all lines to a site share, also between processes. */
struct wan_link_pace {
    struct tunnel_pace *pace;
    int fd;
};
int wan_link_pace_make(struct wan_link_pace *ret_pace);

/* To `address`, or (NULL) to the first of the site's that answers; then says hello. */
int wan_link_dial(const Drover__SiteView *site, const char *address, const struct wan_link_pace *pace,
                  const Drover__StandbyHello *hello, struct wan_link *ret_line, struct error *err);
/* Takes the connection. Fails unless who is there has the site's key. */
int wan_link_accept(const Drover__SiteView *site, int wire, const struct wan_link_pace *pace,
                    struct wan_link *ret_line);
void wan_link_close(struct wan_link *line);
int wan_link_key(const Drover__SiteView *site, uint8_t ret_key[TUNNEL_KEY_SIZE]);
/* Copies between two until one ends. */
void wan_link_join(int one, int other);

/* DROVER_ECLOSED; DROVER_ELIMIT, DROVER_EMALFORMED of what comes. */
int wan_link_send(int fd, const void *message);
int wan_link_send_bytes(int fd, const void *data, size_t size);
/* In place of what `out` had. */
int wan_link_read_bytes(int fd, size_t limit_bytes, struct buffer *out);
int wan_link_read(int fd, const ProtobufCMessageDescriptor *kind, size_t limit_bytes, void *ret_message);
/* For CLEANUP(): of a pointer to any message. */
void wan_link_free(void *pointer);

#endif
