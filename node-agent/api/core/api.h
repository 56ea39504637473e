/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The HTTP API of docs/reference/api.md: on a unix socket and, once the host is a member, on ports of the network,
 * which a process of their own serves (proxy/proxy.h). It knows the agent only by `struct
 * api_backend` (api_backend.h). Loop thread only.
 *
 * Writes, and reads of what only the leader knows, are answered by the leader: elsewhere
 * the request is handed to backend->forward(), and comes in at the leader by
 * api_serve_forward().
 */
#ifndef DROVER_NODE_AGENT_API_CORE_API_H
#define DROVER_NODE_AGENT_API_CORE_API_H

#include <uv.h>

#include "node-agent/api/core/api_backend.h"

struct api;
struct error;

struct api_config {
    uv_loop_t *loop;
    const char
        *socket_path; /* "/run/drover/api.sock": made 0660, a stale one is replaced */
    const char *trusted_proxies; /* as in proxy/proxy_config.h; NULL: none */
    void (*door_said)(void *owner, const char *line); /* the process in front of the ports complains: for the journal */
    const struct api_backend *backend;
    void *owner;
};

/* Listens on the unix socket. Copies the config. Fails in one line (path, permissions). */
int api_create(const struct api_config *config, struct api **ret_api, struct error *err);
/* Listens on TLS too, with the host's certificate; clients must show one of the cluster's
 * CA. PEM files are read now. */
int api_listen_tls(struct api *api, const char *address, const char *ca_file,
                   const char *certificate_file, const char *key_file, struct error *err);
/* Until it listens again. Not from inside a request. */
void api_close_tls(struct api *api);
/* Serves the page and the API to browsers, and to programs with a token, with this certificate.
 * `host`: an IPv4 address; any other: all of this host's. */
int api_listen_web(struct api *api, const char *host, unsigned port, const char *certificate_file,
                   const char *key_file, struct error *err);
/* Not from inside a request. */
void api_close_web(struct api *api);
/* After each applied command, and when the leader changed: wakes those who follow events.
 */
/* This host has another certificate, in the same files: shown to whoever connects from now on. */
void api_certificate_renewed(struct api *api, const char *certificate_file, const char *key_file);
void api_state_changed(struct api *api);

/* At the leader: a request that another host forwarded. `answer` once, later. Copies
 * `message`. */
int api_serve_forward(struct api *api, const Drover__ApiForward *message,
                      api_forwarded answer, void *request);
/* Answers all of those that are still open with status 503, now. */
void api_end_forwards(struct api *api);

/* Ends all requests; `closed` once, later. Free it after the loop has run out of handles, and
 * after the backend has called back for all that it was asked. */
void api_close(struct api *api, void (*closed)(void *owner), void *owner);
void api_free(struct api *api);

#endif
