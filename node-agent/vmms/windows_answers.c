/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/vmms/windows_answers.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "base/file.h"

/* ---- what it says ------------------------------------------------------------------------ */

/*
 * Nobody knows the letter of the drive with the drivers: Setup passes over folders that are not there. virtio-win has two builds of
 * each driver. That of Windows 10 is for Server 2016 to 2022, too, and runs on Windows 11 and Server 2025. The other one is for these
 * two, yet older ones would also take it: they must not see it.
 */
#define LETTER_FIRST 'C'
#define LETTER_LAST  'L'

static const char *const folders[] = {"viostor\\w10\\amd64", "NetKVM\\w10\\amd64"};

static const char head[] =
    "<?xml version=\"1.0\" encoding=\"utf-8\"?>\r\n"
    "<unattend xmlns=\"urn:schemas-microsoft-com:unattend\">\r\n"
    "  <settings pass=\"windowsPE\">\r\n"
    "    <component name=\"Microsoft-Windows-PnpCustomizationsWinPE\" processorArchitecture=\"amd64\" "
    "publicKeyToken=\"31bf3856ad364e35\" language=\"neutral\" versionScope=\"nonSxS\" "
    "xmlns:wcm=\"http://schemas.microsoft.com/WMIConfig/2002/State\">\r\n"
    "      <DriverPaths>\r\n";
static const char tail[] = "      </DriverPaths>\r\n"
                           "    </component>\r\n"
                           "  </settings>\r\n"
                           "</unattend>\r\n";

static int write_answers(struct buffer *out)
{
    unsigned key = 0;
    int rv = buffer_printf(out, "%s", head);
    for (int letter = LETTER_FIRST; letter <= LETTER_LAST; letter++) {
        for (size_t i = 0; rv == 0 && i < sizeof(folders) / sizeof(folders[0]); i++) {
            rv = buffer_printf(out,
                               "        <PathAndCredentials wcm:action=\"add\" "
                               "wcm:keyValue=\"%u\"><Path>%c:\\%s</Path></PathAndCredentials>\r\n",
                               ++key, letter, folders[i]);
        }
    }
    return rv != 0 ? rv : buffer_printf(out, "%s", tail);
}

/* ---- the image: ECMA-119, with a second tree as in Microsoft's Joliet specification -------- */

enum {
    BLOCK_SIZE = 2048,
    AT_VOLUME = 16, /* then Joliet's, and the end of the list */
    AT_PATHS = 19,  /* for each tree one in each order of bytes */
    AT_ROOT = 23,   /* one for each tree */
    AT_FILE = 25,
    PATHS_SIZE = 10,
    FLAG_FOLDER = 2,
};

/* One tree: the same file, by another name. */
struct tree {
    uint8_t type; /* of its descriptor */
    bool wide;    /* text in UCS-2 */
    const char *volume, *file;
};

static const struct tree trees[] = {
    {1, false, "DROVER_ANSWERS", "AUTOUNATTEND.XML;1"},
    {2, true, "Drover answers", "autounattend.xml;1"},
};

static void put_little(uint8_t *at, uint32_t value, unsigned size)
{
    for (unsigned i = 0; i < size; i++) {
        at[i] = (uint8_t)(value >> 8 * i);
    }
}

static void put_big(uint8_t *at, uint32_t value, unsigned size)
{
    for (unsigned i = 0; i < size; i++) {
        at[i] = (uint8_t)(value >> 8 * (size - 1 - i));
    }
}

static void put_both(uint8_t *at, uint32_t value, unsigned size)
{
    put_little(at, value, size);
    put_big(at + size, value, size);
}

/* The rest of `size` is blank. */
static void put_text(uint8_t *at, const struct tree *tree, const char *text, size_t size)
{
    unsigned width = tree->wide ? 2 : 1;
    size_t length = strlen(text);
    for (size_t i = 0; i < size / width; i++) {
        put_big(at + i * width, i < length ? (unsigned char)text[i] : ' ', width);
    }
}

/* A folder is named by one byte: 0 itself, 1 the one above. Returns its size. */
static unsigned put_record(uint8_t *at, uint32_t block, uint32_t size, const struct tree *tree, uint8_t folder)
{
    static const uint8_t time[] = {80, 1, 1, 0, 0, 0, 0}; /* 1980-01-01 */
    const char *name = tree != NULL ? tree->file : "";
    unsigned name_size = tree == NULL ? 1 : (unsigned)strlen(name) * (tree->wide ? 2 : 1);
    unsigned whole = (33 + name_size + 1) & ~1U;
    at[0] = (uint8_t)whole;
    put_both(at + 2, block, 4);
    put_both(at + 10, size, 4);
    memcpy(at + 18, time, sizeof(time));
    at[25] = tree == NULL ? FLAG_FOLDER : 0;
    put_both(at + 28, 1, 2);
    at[32] = (uint8_t)name_size;
    if (tree != NULL) {
        put_text(at + 33, tree, name, name_size);
    } else {
        at[33] = folder;
    }
    return whole;
}

static void write_volume(uint8_t *at, const struct tree *tree, unsigned index, uint32_t block_count)
{
    static const struct {
        uint16_t at, size;
    } texts[] = {{190, 128}, {318, 128}, {446, 128}, {574, 128}, {702, 37}, {739, 37}, {776, 37}};
    at[0] = tree->type;
    memcpy(at + 1, "CD001\1", 6);
    put_text(at + 8, tree, "", 32);
    put_text(at + 40, tree, tree->volume, 32);
    put_both(at + 80, block_count, 4);
    if (tree->wide) {
        memcpy(at + 88, "%/E", 3);
    }
    put_both(at + 120, 1, 2);
    put_both(at + 124, 1, 2);
    put_both(at + 128, BLOCK_SIZE, 2);
    put_both(at + 132, PATHS_SIZE, 4);
    put_little(at + 140, AT_PATHS + 2 * index, 4);
    put_big(at + 148, AT_PATHS + 2 * index + 1, 4);
    (void)put_record(at + 156, AT_ROOT + index, BLOCK_SIZE, NULL, 0);
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        put_text(at + texts[i].at, tree, "", texts[i].size);
    }
    for (unsigned i = 0; i < 4; i++) {
        memset(at + 813 + 17 * i, '0', 16); /* made, changed, good until and from: nobody says */
    }
    at[881] = 1;
}

static void write_tree(uint8_t *image, unsigned index, uint32_t file_size, uint32_t block_count)
{
    const struct tree *tree = &trees[index];
    write_volume(image + (AT_VOLUME + index) * BLOCK_SIZE, tree, index, block_count);
    uint8_t *paths = image + (AT_PATHS + 2 * index) * BLOCK_SIZE, *other = paths + BLOCK_SIZE;
    paths[0] = other[0] = 1;
    put_little(paths + 2, AT_ROOT + index, 4);
    put_little(paths + 6, 1, 2);
    put_big(other + 2, AT_ROOT + index, 4);
    put_big(other + 6, 1, 2);
    uint8_t *root = image + (AT_ROOT + index) * BLOCK_SIZE;
    root += put_record(root, AT_ROOT + index, BLOCK_SIZE, NULL, 0);
    root += put_record(root, AT_ROOT + index, BLOCK_SIZE, NULL, 1);
    (void)put_record(root, AT_FILE, file_size, tree, 0);
}

int windows_answers_build(struct buffer *out)
{
    CLEANUP(buffer_done) struct buffer answers = {0};
    int rv = write_answers(&answers);
    uint32_t block_count = AT_FILE + (uint32_t)((answers.size + BLOCK_SIZE - 1) / BLOCK_SIZE);
    rv = rv != 0 ? rv : buffer_reserve(out, (size_t)block_count * BLOCK_SIZE);
    if (rv != 0) {
        return rv;
    }
    uint8_t *image = out->data + out->size;
    memset(image, 0, (size_t)block_count * BLOCK_SIZE);
    for (unsigned i = 0; i < sizeof(trees) / sizeof(trees[0]); i++) {
        write_tree(image, i, (uint32_t)answers.size, block_count);
    }
    memcpy(image + (AT_VOLUME + 2) * BLOCK_SIZE,
           "\xff"
           "CD001\1",
           7);
    memcpy(image + AT_FILE * BLOCK_SIZE, answers.data, answers.size);
    out->size += (size_t)block_count * BLOCK_SIZE;
    return 0;
}

int windows_answers_save(const char *path, struct error *err)
{
    CLEANUP(buffer_done) struct buffer image = {0};
    int rv = windows_answers_build(&image);
    CLEANUP(cleanup_fd)
    int fd = rv != 0 ? -1 : open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (rv == 0 && fd < 0) {
        rv = -errno;
    }
    rv = rv != 0 ? rv : file_write_all(fd, image.data, image.size);
    return rv == 0 ? 0 : error_set(err, rv, "cannot write the Windows Setup answer disc %s: %s", path, err_text(rv));
}
