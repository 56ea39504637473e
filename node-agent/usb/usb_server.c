/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/usb/usb_server.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <net/if.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <syslog.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/process.h"
#include "node-agent/usb/usb_list.h"
#include "node-agent/usb/usb_pipe.h"
#include "proto/unix_files.h"

#define CONTROL_FD 3
#define UID_BASE   0x6a000000u /* and the process's id: nobody else's */
#define READ_BYTES 65536u
#define IDLE_MS    UINT64_C(20000) /* without a guest: the device is the host's own again */
#define CONNECT_MS 10000
#define END_MS     UINT64_C(2000) /* for usbredirect to give the device back */

struct server {
    char port[32];
    char device[16]; /* its vendor and product, as usbredirect wants them */
    uid_t uid;
    int listen_fd; /* for usbredirect */
    char address[32];
    struct process_handle usbredirect;
    int device_fd, guest_fd; /* -1: none */
    int said_fd;             /* what usbredirect says */
    uint64_t idle_ms;        /* since when there is no guest */
    struct usb_pipe pipe;
};

/* To the journal: droverd, which has started this, may have ended. */
static void say(const struct server *server, const char *what, const char *why)
{
    syslog(LOG_INFO, "USB device %s: %s%s%s", server->port, what, why[0] != '\0' ? ": " : "", why);
}

/* ---- usbredirect ---- */

/* So that it never waits for a reader. */
static void said_pass(struct server *server)
{
    char text[512];
    ssize_t size = server->said_fd < 0 ? -1 : 1;
    while (size > 0 && (size = read(server->said_fd, text, sizeof(text) - 1)) > 0) {
        text[size] = '\0';
        text[strcspn(text, "\r\n")] = '\0';
        say(server, "usbredirect reports", text);
    }
    if (size == 0) {
        cleanup_fd(&server->said_fd);
        server->said_fd = -1;
    }
}

static int hide_others(const char *port)
{
    char link[64], target[512];
    (void)snprintf(link, sizeof(link), USB_LIST_FOLDER "/%s", port);
    ssize_t size = readlink(link, target, sizeof(target) - 1);
    if (size <= 0) {
        return -errno;
    }
    target[size] = '\0'; /* relative, and as right from the new folder */
    return unshare(CLONE_NEWNS) != 0 || mount("", "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0 ||
                   mount("usb", USB_LIST_FOLDER, "tmpfs", MS_NOSUID | MS_NODEV | MS_NOEXEC, "mode=755,size=64k") != 0 ||
                   symlink(target, link) != 0
               ? -errno
               : 0;
}

/* A network of its own, where nobody else can connect. */
static int network_open(struct server *server)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t size = sizeof(at);
    struct ifreq lo = {.ifr_name = "lo", .ifr_flags = IFF_UP | IFF_LOOPBACK | IFF_RUNNING};
    if (unshare(CLONE_NEWNET) != 0) {
        return -errno;
    }
    CLEANUP(cleanup_fd) int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || ioctl(fd, SIOCSIFFLAGS, &lo) != 0 || bind(fd, (const struct sockaddr *)&at, size) != 0 ||
        listen(fd, 1) != 0 || getsockname(fd, (struct sockaddr *)&at, &size) != 0) {
        return -errno;
    }
    (void)snprintf(server->address, sizeof(server->address), "127.0.0.1:%u", ntohs(at.sin_port));
    server->listen_fd = take_fd(&fd);
    return 0;
}

static int rights_drop(uid_t uid)
{
    return setgroups(0, NULL) != 0 || setresgid(uid, uid, uid) != 0 || setresuid(uid, uid, uid) != 0 ||
                   prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0
               ? -errno
               : 0;
}

static void device_end(struct server *server)
{
    if (server->device_fd >= 0) {
        (void)close(server->device_fd); /* usbredirect ends by it, and gives the device back */
    }
    server->device_fd = -1;
    if (process_wait(&server->usbredirect, END_MS) == -ETIMEDOUT) {
        (void)process_wait(&server->usbredirect, 0); /* it holds the device until it has ended */
    }
    process_close(&server->usbredirect);
    said_pass(server);
    cleanup_fd(&server->said_fd);
    server->said_fd = -1;
}

static int device_begin(struct server *server)
{
    const int yes = 1;
    int said[2] = {-1, -1};
    if (pipe2(said, O_CLOEXEC | O_NONBLOCK) != 0) {
        return -errno;
    }
    server->said_fd = said[0];
    const char *const arguments[] = {"usbredirect", "--device", server->device, "--to", server->address, NULL};
    const struct process_command command = {.arguments = arguments,
                                            .fds = {PROCESS_NONE, said[1], said[1]},
                                            .flags = PROCESS_KEEP_SIGNALS,
                                            .death_signal = SIGTERM};
    int rv = process_start(&command, &server->usbredirect);
    (void)close(said[1]);
    struct pollfd listening = {.fd = server->listen_fd, .events = POLLIN};
    if (rv != 0 || poll(&listening, 1, CONNECT_MS) <= 0) {
        return rv != 0 ? rv : -ETIMEDOUT;
    }
    server->device_fd = accept4(server->listen_fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (server->device_fd < 0) {
        return -errno;
    }
    (void)setsockopt(server->device_fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof(yes)); /* slower without */
    usb_pipe_renew(&server->pipe);
    return 0;
}

/* ---- guests ---- */

static void guest_end(struct server *server, const char *why)
{
    if (server->guest_fd >= 0) {
        say(server, "the guest's connection has ended", why);
        (void)close(server->guest_fd);
        server->guest_fd = -1;
        server->idle_ms = clock_now_ms();
        usb_pipe_guest_left(&server->pipe);
    }
}

/* The next connection, or the order to end the one that is there. */
static void guest_take(struct server *server)
{
    CLEANUP(cleanup_fd) int from = accept4(CONTROL_FD, NULL, NULL, SOCK_CLOEXEC);
    struct unix_files files = {0};
    char byte = 0;
    struct pollfd ready = {.fd = from, .events = POLLIN};
    if (from < 0 || poll(&ready, 1, CONNECT_MS) <= 0 || unix_files_receive(from, &byte, 1, &files, MSG_DONTWAIT) <= 0) {
        return;
    }
    guest_end(server, files.count > 0 ? "it was replaced by a new one" : "the device is being detached");
    int fd = files.count > 0 ? unix_files_take(&files, 0) : -1;
    unix_files_done(&files);
    if (fd >= 0 && fcntl(fd, F_SETFL, O_RDWR | O_NONBLOCK) == 0) {
        server->guest_fd = fd;
    }
}

/* ---- bytes ---- */

/* False: the connection is over. */
static bool pull(int fd, struct buffer *into)
{
    if (into->size >= USB_PIPE_BYTES_MAX || buffer_reserve(into, READ_BYTES) < 0) {
        return true;
    }
    ssize_t got = read(fd, into->data + into->size, READ_BYTES);
    into->size += got > 0 ? (size_t)got : 0;
    return got > 0 || (got < 0 && (errno == EAGAIN || errno == EINTR));
}

static bool push(int fd, struct buffer *from)
{
    ssize_t sent = from->size == 0 ? 0 : write(fd, from->data, from->size);
    if (sent > 0) {
        buffer_consume(from, (size_t)sent);
    }
    return sent >= 0 || errno == EAGAIN || errno == EINTR;
}

/* False: the device is gone. */
static bool pass(struct server *server)
{
    static const char *const reasons[] = {
        [USB_PIPE_GOES_ON] = "it has stopped reading", [USB_PIPE_REFUSES] = "protocol error"};
    enum usb_pipe_next next = usb_pipe_run(&server->pipe);
    if (next == USB_PIPE_WANTS_DEVICE) {
        device_end(server);
        if (device_begin(server) < 0) {
            return false;
        }
        next = usb_pipe_run(&server->pipe);
    }
    if (next == USB_PIPE_DEVICE_LEFT) {
        say(server, "it was unplugged", "");
        return false;
    }
    if (next != USB_PIPE_GOES_ON || (server->guest_fd >= 0 && !push(server->guest_fd, &server->pipe.to_guest))) {
        guest_end(server, reasons[next]);
    }
    return push(server->device_fd, &server->pipe.to_device);
}

static short events_of(const struct buffer *into, const struct buffer *from)
{
    return (short)((into->size < USB_PIPE_BYTES_MAX ? POLLIN : 0) | (from->size > 0 ? POLLOUT : 0));
}

static void serve(struct server *server)
{
    struct usb_pipe *pipe = &server->pipe;
    for (;;) {
        uint64_t now_ms = clock_now_ms();
        if (server->guest_fd < 0 && now_ms >= server->idle_ms + IDLE_MS) {
            return;
        }
        struct pollfd fds[] = {
            {.fd = CONTROL_FD, .events = POLLIN},
            {.fd = server->device_fd, .events = events_of(&pipe->from_device, &pipe->to_device)},
            {.fd = server->guest_fd, .events = events_of(&pipe->from_guest, &pipe->to_guest)},
            {.fd = server->said_fd, .events = POLLIN},
        };
        int wait_ms = server->guest_fd < 0 ? (int)(server->idle_ms + IDLE_MS - now_ms) : -1;
        if (poll(fds, 4, wait_ms) < 0 && errno != EINTR) {
            return;
        }
        const short readable = POLLIN | POLLHUP | POLLERR;
        if ((fds[1].revents & readable) != 0 && !pull(server->device_fd, &pipe->from_device)) {
            say(server, "usbredirect has exited", "");
            return; /* pulled out, say */
        }
        if ((fds[2].revents & readable) != 0 && !pull(server->guest_fd, &pipe->from_guest)) {
            guest_end(server, "closed by the peer");
        }
        if (!pass(server)) {
            return;
        }
        said_pass(server);
        if (fds[0].revents != 0) {
            guest_take(server);
        }
    }
}

/* ---- its life ---- */

static int begin(struct server *server, const char *port)
{
    static struct usb_list list;
    char path[64];
    uint32_t token = 0;
    usb_list_read(USB_LIST_FOLDER, &list);
    const struct usb_list_device *device = usb_list_find(&list, port);
    if (device == NULL) {
        return -ENODEV;
    }
    (void)snprintf(server->device, sizeof(server->device), "%04x:%04x", device->vendor & 0xffff,
                   device->product & 0xffff);
    (void)snprintf(path, sizeof(path), "/dev/bus/usb/%03u/%03u", device->bus, device->number);
    server->uid = UID_BASE + (uid_t)getpid();
    if (getrandom(&token, sizeof(token), 0) != (ssize_t)sizeof(token) || chown(path, server->uid, (gid_t)-1) != 0) {
        return -errno;
    }
    (void)snprintf(server->port, sizeof(server->port), "%.31s", device->port);
    openlog("droverd", LOG_PID | LOG_NDELAY, LOG_DAEMON); /* before its rights are dropped */
    usb_pipe_init(&server->pipe, token);
    int rv = hide_others(device->port);
    rv = rv != 0 ? rv : network_open(server);
    return rv != 0 ? rv : rights_drop(server->uid);
}

int usb_server_main(int argc, char **argv)
{
    static struct server server = {.listen_fd = -1, .device_fd = -1, .guest_fd = -1, .said_fd = -1};
    if (argc != 3) {
        (void)fputs("droverd --usb is for internal use\n", stderr);
        return 2;
    }
    /* droverd waits for the first process only. */
    pid_t pid = fork();
    if (pid != 0) {
        return pid < 0 ? EXIT_FAILURE : EXIT_SUCCESS;
    }
    (void)setsid();
    int nothing = open("/dev/null", O_RDWR | O_CLOEXEC);
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) {
        (void)dup2(nothing, fd); /* else it would hold droverd's pipes open */
    }
    int rv = begin(&server, argv[2]);
    server.idle_ms = clock_now_ms();
    rv = rv != 0 ? rv : device_begin(&server);
    if (rv == 0) {
        serve(&server);
    }
    guest_end(&server, "its device was removed");
    device_end(&server);
    usb_pipe_done(&server.pipe);
    return rv == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

int usb_server_give(const char *path, int fd)
{
    struct unix_files files = {.count = fd >= 0 ? 1 : 0, .fds = {fd}};
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    CLEANUP(cleanup_fd) int to = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    int rv = to < 0 ? -errno : strlen(path) >= sizeof(at.sun_path) ? DROVER_ELIMIT : 0;
    if (rv == 0) {
        memcpy(at.sun_path, path, strlen(path) + 1);
        rv = connect(to, (const struct sockaddr *)&at, sizeof(at)) != 0 ? -errno : 0;
    }
    if (rv == 0) {
        ssize_t sent = unix_files_send(to, "", 1, &files, MSG_NOSIGNAL);
        rv = sent < 0 ? (int)sent : 0;
    }
    if (fd >= 0) {
        (void)close(fd);
    }
    return rv;
}
