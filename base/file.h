/* SPDX-License-Identifier: Apache-2.0 */
/* Reading and writing files. Short and interrupted transfers are resumed, and errors are -errno. Any thread. */
#ifndef DROVER_BASE_FILE_H
#define DROVER_BASE_FILE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

struct buffer;

/* -ENOSPC if the file takes no more. */
int file_write_all(int fd, const void *data, size_t size);
int file_write_at(int fd, const void *data, size_t size, uint64_t offset);
/* -ENODATA if the file ends before `size` bytes. */
int file_read_all(int fd, void *ret_data, size_t size);
int file_read_at(int fd, void *ret_data, size_t size, uint64_t offset);
/* These return the number of bytes, which is less than `size` only at the end of the file. */
ssize_t file_read_most(int fd, void *ret_data, size_t size);
ssize_t file_read_most_at(int fd, void *ret_data, size_t size, uint64_t offset);
/* These append up to the end of the file, without a terminator. DROVER_ELIMIT beyond the buffer's limit. */
int file_read_rest(int fd, struct buffer *out);
int file_load(const char *path, struct buffer *out);

/* The beginning of a file as a string, which is empty after an error. These return its length. */
ssize_t file_read_text(const char *path, char *ret_text, size_t size);
ssize_t file_read_text_in(int directory_fd, const char *path, char *ret_text, size_t size);
/* The first line, without trailing white space. Returns false, with "", for an empty or unreadable file. */
bool file_read_line(const char *path, char *ret_line, size_t size);
/* The last line that is not blank, likewise. Of a longer line, this is the end. */
void file_read_last_line(int fd, char *ret_line, size_t size);
/* These set an attribute in /proc or /sys, with a single write. They create no file. */
int file_write_text(const char *path, const char *text);
int file_write_text_in(int directory_fd, const char *path, const char *text);

/* Returns the descriptor of a new anonymous file with this content, at offset 0 and with FD_CLOEXEC. */
int file_in_memory(const void *data, size_t size);
/* Whether the data could be a hole. True for size 0. */
bool file_is_zero(const void *data, size_t size);

enum file_lasts {
    FILE_FOR_GOOD,     /* once this has succeeded, no power cut takes it back */
    FILE_UNTIL_REBOOT, /* for /run: nothing waits for a disk */
};

/*
 * Writes PATH.new, and renames it: readers, and who comes after a power cut, find the old file or the new one. It has exactly `mode`,
 * and belongs to this process' user. -errno: the old file is there, unless only the folder could not be synchronized.
 * Only one thread at a time may replace the same path.
 */
int file_replace(const char *path, const void *data, size_t size, mode_t mode, enum file_lasts lasts);
/* What was made, renamed or removed in the folder stays so after a power cut. */
int file_sync_folder(const char *folder);

#endif
