/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The disk images in a file, a URL or standard input, sent to the cluster one after the other. An OVF, OVA, VMDK,
 * archive or compressed file is decoded by a host's reader. No image is given on before all that is around it was
 * found whole.
 */
#ifndef DROVER_CLI_IMAGE_DISK_IMAGES_H
#define DROVER_CLI_IMAGE_DISK_IMAGES_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#define DISK_IMAGE_NAME_SIZE 1024u

struct cli;
struct image_stream;

struct disk_image {
    char file[DISK_IMAGE_NAME_SIZE]; /* in an archive; "": the source itself */
    unsigned place;                  /* among the VM's disks, from 0 */
    uint64_t disk_bytes;             /* of the disk in it; 0: not known yet */
    uint64_t room_bytes;             /* that a file with it takes at least; 0: not known */
    bool raw;                        /* it is the disk, byte for byte */
    bool sized;                      /* a reader has made sure that it is raw, and has `disk_bytes` */
};

struct disk_images {
    struct cli *cli;
    const char *source; /* a path, "-", or a URL */
    const char *title;  /* of the source in messages; NULL: the source itself */
    const char *sha256; /* of the source; NULL: that beside a URL, if there is one */
    /* With the VM of a description that precedes its disks; may be NULL. An exit status. */
    int (*described)(void *owner, const json_t *machine);
    /* Before it is sent. An exit status, with the reason on stderr; as the next. */
    int (*begin)(void *owner, const struct disk_image *image);
    /* Where it goes. NULL, or CLI_OK without a stream: it becomes an image. */
    int (*open)(void *owner, const struct disk_image *image, const char *title, struct image_stream **ret_stream);
    /* Takes `stream`, which has all of it. */
    int (*end)(void *owner, const struct disk_image *image, struct image_stream *stream);
    void *owner;
    bool as_is;     /* a kernel or a container's archive: nothing is unpacked */
    const char *vm; /* that is made of the description; NULL: only disks are */
    json_t
        *machine; /* with `open`: the VM as the reader has it, which the caller frees; NULL: there is no description */
};

/* An exit status, with the reason on stderr. */
int disk_images_send(struct disk_images *images);
/* Whether a new disk with the "copies", "hosts" and "pool" of `disk` fits: asked before anything is sent. An exit status. */
int disk_images_check_room(struct cli *cli, uint64_t disk_bytes, const json_t *disk);

#endif
