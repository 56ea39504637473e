/* SPDX-License-Identifier: Apache-2.0 */
/* VMs described in a YAML file. */
#include "cli/vm/vm_file.h"

#include <ctype.h>
#include <errno.h>
#include <libfyaml.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "base/limits.h"
#include "cli/core/file_text.h"
#include "cli/vm/yaml_size.h"
#include "proto/spec_fields.h"

#define DEPTH_MAX 8
#define NAME_SIZE 200

/* ---- no-break spaces --------------------------------------------------------------------- */

/* Text that was copied from a page or a document has them, and they look like spaces. To YAML they are letters. */
#define NO_BREAK_SPACE "\xc2\xa0"

static int tell_no_break_space(const char *path, int line, struct error *err)
{
    return error_set(err, DROVER_EBADINPUT,
                     "%s:%d: no-break space (U+00A0) next to the field name; replace it with an ordinary space",
                     path, line);
}

/* The first line that has one before its first colon, or right behind that; 0: none. */
static int no_break_space_line(const char *text)
{
    int line = 1;
    for (const char *at = text; *at != '\0'; line++) {
        size_t size = strcspn(at, "\n");
        const char *found = memmem(at, size, NO_BREAK_SPACE, 2);
        const char *colon = memchr(at, ':', size);
        if (found != NULL && colon != NULL && found <= colon + 1) {
            return line;
        }
        at += size + (at[size] == '\n');
    }
    return 0;
}

/* ---- scalars --------------------------------------------------------------------------- */

/* As YAML 1.1 has them; in a field that takes nothing else they can't mean anything else. */
static json_t *to_flag(const char *text)
{
    static const char *const names[] = {"false", "true", "no", "yes", "off", "on"};
    for (int i = 0; i < 6; i++) {
        if (strcasecmp(text, names[i]) == 0) {
            return json_boolean(i % 2);
        }
    }
    return json_string(text);
}

/* Decimal, and not octal for some and decimal for others. */
static json_t *to_number(const char *text)
{
    char *end = NULL;
    errno = 0;
    long long number = strtoll(text, &end, 10);
    bool sign = text[0] == '-';
    bool plain = isdigit((unsigned char)text[sign]) && (text[sign] != '0' || text[sign + 1] == '\0');
    return errno == 0 && plain && *end == '\0' ? json_integer(number) : json_string(text);
}

/* Lines of one value become one; those of a folded text end with a line break. */
static json_t *to_text(const struct spec_field *field, char *text)
{
    size_t size = strlen(text);
    while (size > 0 && text[size - 1] == '\n') {
        text[--size] = '\0';
    }
    for (char *at = text; field->joint != NULL && *at != '\0'; at++) {
        *at = *at == '\n' ? field->joint[0] : *at;
    }
    return json_string(text);
}

static json_t *to_field(const struct spec_field *field, char *text)
{
    switch (field->kind) {
    case SPEC_FLAG:
        return to_flag(text);
    case SPEC_NUMBER_32:
    case SPEC_NUMBER_64:
        return to_number(text);
    default:
        return to_text(field, text);
    }
}

/* Of a field that is not known here: the API may know it. By YAML's core schema. */
static json_t *to_any(const char *text, bool plain)
{
    if (!plain) {
        return json_string(text);
    }
    bool flag = strcasecmp(text, "true") == 0 || strcasecmp(text, "false") == 0;
    return flag ? to_flag(text) : to_number(text);
}

/* ---- a document ------------------------------------------------------------------------- */

struct reader {
    struct vm_file_vm *vm;
    const char *path;
    struct error *err;
};

static int line_of(struct fy_node *node)
{
    struct fy_token *token = node != NULL ? fy_node_get_scalar_token(node) : NULL;
    const struct fy_mark *mark = token != NULL ? fy_token_start_mark(token) : NULL;
    return mark != NULL ? mark->line + 1 : 0;
}

static int note(struct reader *reader, const char *name, int line)
{
    struct vm_file_vm *vm = reader->vm;
    struct vm_file_field *more =
        realloc(vm->fields, (vm->field_count + 1) * sizeof(*vm->fields));
    if (more == NULL) {
        return -ENOMEM;
    }
    vm->fields = more;
    struct vm_file_field *field = &more[vm->field_count];
    *field = (struct vm_file_field){.name = strdup(name), .value = strdup(""), .line = line};
    vm->field_count++;
    return field->name != NULL && field->value != NULL ? 0 : -ENOMEM;
}

static int note_value(struct reader *reader, size_t index, const json_t *value)
{
    const char *text = json_string_value(value);
    char *copy = text != NULL ? strdup(text) : NULL;
    if (copy != NULL) {
        free(reader->vm->fields[index].value);
        reader->vm->fields[index].value = copy;
    }
    return text == NULL || copy != NULL ? 0 : -ENOMEM;
}

/* Of the VM, and not of its description. */
static const struct spec_field beside[] = {
    {.name = "start", .kind = SPEC_FLAG},
    {.name = "revision", .kind = SPEC_TEXT},
};

static const struct spec_field *find_field(struct spec_table table, const char *name)
{
    for (size_t i = 0; i < table.count; i++) {
        if (strcmp(table.fields[i].name, name) == 0) {
            return &table.fields[i];
        }
    }
    return NULL;
}

/* The fields of what is named so: "" is the VM itself. */
static struct spec_table table_of(const char *where)
{
    if (where[0] == '\0') {
        return spec_vm();
    }
    if (strncmp(where, "disks[", 6) == 0 && strchr(where, '.') == strrchr(where, '.')) {
        return spec_disk();
    }
    return strncmp(where, "nics[", 5) == 0 && strchr(where, '.') == strrchr(where, '.')
               ? spec_nic()
               : (struct spec_table){0};
}

static int convert(struct reader *reader, struct fy_node *node, const char *name,
                   const struct spec_field *field, unsigned depth, json_t **ret_value);

static int convert_scalar(struct fy_node *node, const struct spec_field *field,
                          json_t **ret_value)
{
    size_t size = 0;
    const char *text = node != NULL ? fy_node_get_scalar(node, &size) : NULL;
    bool plain = node != NULL && fy_node_get_style(node) == FYNS_PLAIN;
    /* A name with nothing behind it, as if it were not there. */
    if (text == NULL || (plain && (size == 0 || (size == 1 && text[0] == '~')))) {
        *ret_value = NULL;
        return 0;
    }
    CLEANUP(cleanup_free) char *copy = strndup(text, size);
    if (copy == NULL) {
        return -ENOMEM;
    }
    *ret_value = field != NULL ? to_field(field, copy) : to_any(copy, plain);
    return *ret_value != NULL ? 0 : -ENOMEM;
}

/* `hosts: [n1, n2]` is the same as `hosts: n1,n2`. */
static int convert_joined(struct fy_node *node, const struct spec_field *field,
                          json_t **ret_value)
{
    CLEANUP(buffer_done) struct buffer text = {0};
    void *at = NULL;
    struct fy_node *item;
    int rv = 0;
    while (rv == 0 && (item = fy_node_sequence_iterate(node, &at)) != NULL) {
        size_t size = 0;
        const char *word = fy_node_get_scalar(item, &size);
        rv = text.size != 0 ? buffer_append(&text, field->joint, strlen(field->joint)) : 0;
        rv = rv != 0 ? rv : word == NULL ? DROVER_EBADINPUT : buffer_append(&text, word, size);
    }
    if (rv == 0) {
        *ret_value = json_stringn((const char *)text.data, text.size);
        rv = *ret_value != NULL ? 0 : -ENOMEM;
    }
    return rv;
}

static int convert_sequence(struct reader *reader, struct fy_node *node, const char *name,
                            unsigned depth, json_t **ret_value)
{
    json_t *array = json_array();
    void *at = NULL;
    struct fy_node *item;
    int rv = array != NULL ? 0 : -ENOMEM;
    while (rv == 0 && (item = fy_node_sequence_iterate(node, &at)) != NULL) {
        char where[NAME_SIZE];
        json_t *value = NULL;
        (void)snprintf(where, sizeof(where), "%s[%zu]", name, json_array_size(array));
        rv = convert(reader, item, where, NULL, depth + 1, &value);
        if (rv == 0 && json_array_append_new(array, value != NULL ? value : json_null()) != 0) {
            rv = -ENOMEM;
        }
    }
    if (rv != 0) {
        json_decref(array);
        return rv;
    }
    *ret_value = array;
    return 0;
}

static int convert_pair(struct reader *reader, struct fy_node_pair *pair, const char *where,
                        unsigned depth, json_t *object)
{
    struct fy_node *key_node = fy_node_pair_key(pair);
    struct fy_node *value_node = fy_node_pair_value(pair);
    size_t size = 0, index = reader->vm->field_count;
    const char *key = key_node != NULL ? fy_node_get_scalar(key_node, &size) : NULL;
    if (key == NULL || size == 0 || size >= NAME_SIZE / 2) {
        return error_set(reader->err, DROVER_EBADINPUT, "%s:%d: a field has no name; write NAME: VALUE",
                         reader->path, line_of(key_node != NULL ? key_node : value_node));
    }
    char name[NAME_SIZE], whole[NAME_SIZE];
    (void)snprintf(name, sizeof(name), "%.*s", (int)size, key);
    if (strstr(name, NO_BREAK_SPACE) != NULL) {
        return tell_no_break_space(reader->path, line_of(key_node), reader->err);
    }
    (void)snprintf(whole, sizeof(whole), "%.80s%s%.100s", where, where[0] != '\0' ? "." : "", name);
    int rv = note(reader, whole, line_of(key_node));
    json_t *value = NULL;
    const struct spec_field *field = find_field(table_of(where), name);
    if (field == NULL && where[0] == '\0') {
        field = find_field((struct spec_table){beside, 2}, name);
    }
    rv = rv != 0 ? rv : convert(reader, value_node, whole, field, depth + 1, &value);
    bool list = strcmp(whole, "disks") == 0 || strcmp(whole, "nics") == 0;
    if (rv == 0 && value == NULL && list) {
        value = json_array(); /* it says that there are none */
    }
    if (rv == 0 && value != NULL) {
        rv = note_value(reader, index, value);
        rv = json_object_set_new(object, name, value) != 0 ? -ENOMEM : rv;
    }
    return rv;
}

static int convert_mapping(struct reader *reader, struct fy_node *node, const char *where,
                           unsigned depth, json_t **ret_value)
{
    json_t *object = json_object();
    void *at = NULL;
    struct fy_node_pair *pair;
    int rv = object != NULL ? 0 : -ENOMEM;
    while (rv == 0 && (pair = fy_node_mapping_iterate(node, &at)) != NULL) {
        rv = convert_pair(reader, pair, where, depth, object);
    }
    if (rv != 0) {
        json_decref(object);
        return rv;
    }
    *ret_value = object;
    return 0;
}

/* `*ret_value` is NULL if nothing stands there. */
static int convert(struct reader *reader, struct fy_node *node, const char *name,
                   const struct spec_field *field, unsigned depth, json_t **ret_value)
{
    if (depth > DEPTH_MAX) {
        return error_set(reader->err, DROVER_EBADINPUT,
                         "%s: %.40s...: nested too deeply for a VM specification; see docs/reference/api-fields.md",
                         reader->path, name);
    }
    enum fy_node_type type = node != NULL ? fy_node_get_type(node) : FYNT_SCALAR;
    if (type == FYNT_MAPPING) {
        return convert_mapping(reader, node, name, depth, ret_value);
    }
    if (type == FYNT_SCALAR) {
        size_t size = 0;
        const char *text = node != NULL ? fy_node_get_scalar(node, &size) : NULL;
        if (text != NULL && memchr(text, '\0', size) != NULL) {
            return error_set(reader->err, DROVER_EBADINPUT, "%s:%d: %s contains a NUL byte; write a backslash as \\\\",
                             reader->path, line_of(node), name);
        }
        return convert_scalar(node, field, ret_value);
    }
    return field != NULL && field->joint != NULL &&
                   convert_joined(node, field, ret_value) == 0
               ? 0
               : convert_sequence(reader, node, name, depth, ret_value);
}

/* ---- the file --------------------------------------------------------------------------- */

static int add_vm(struct vm_file *file, struct fy_node *node, struct error *err)
{
    struct vm_file_vm *more = realloc(file->vms, (file->count + 1) * sizeof(*more));
    if (more == NULL) {
        return error_set(err, -ENOMEM, "out of memory");
    }
    file->vms = more;
    struct vm_file_vm *vm = &more[file->count++];
    *vm = (struct vm_file_vm){0};
    struct reader reader = {.vm = vm, .path = file->path, .err = err};
    int rv = convert_mapping(&reader, node, "", 0, &vm->body);
    vm->line = vm->field_count > 0 ? vm->fields[0].line : 0;
    return rv == -ENOMEM ? error_set(err, rv, "out of memory") : rv;
}

/* One VM, or a list of them; nothing at all between two lines of `---`. */
static int add_document(struct vm_file *file, struct fy_node *root, struct error *err)
{
    enum fy_node_type type = root != NULL ? fy_node_get_type(root) : FYNT_SCALAR;
    size_t size = 0;
    if (root == NULL || (type == FYNT_SCALAR && (fy_node_get_scalar(root, &size) == NULL || size == 0))) {
        return 0;
    }
    if (type == FYNT_MAPPING) {
        return add_vm(file, root, err);
    }
    void *at = NULL;
    struct fy_node *item;
    int rv = type == FYNT_SEQUENCE ? 0 : DROVER_EBADINPUT;
    while (rv == 0 && (item = fy_node_sequence_iterate(root, &at)) != NULL) {
        if (fy_node_get_type(item) != FYNT_MAPPING) {
            rv = DROVER_EBADINPUT;
        } else if ((rv = add_vm(file, item, err)) != 0) {
            return rv;
        }
    }
    return rv == 0 ? 0
                   : error_set(err, rv, "%s: expected one or more VMs, with lines such as `name: web`",
                               file->path);
}

static int parse_error(const char *path, struct fy_diag *diag, struct error *err)
{
    void *at = NULL;
    const struct fy_diag_error *first = fy_diag_errors_iterate(diag, &at);
    if (first == NULL) {
        return error_set(err, DROVER_EBADINPUT, "%s: not valid YAML", path);
    }
    return error_set(err, DROVER_EBADINPUT, "%s:%d: %s", path, first->line, first->msg);
}

static int add_documents(struct vm_file *file, struct fy_parser *parser, struct error *err)
{
    int rv = 0;
    struct fy_document *document = NULL;
    while (rv == 0 && (document = fy_parse_load_document(parser)) != NULL) {
        rv = add_document(file, fy_document_root(document), err);
        fy_parse_document_destroy(parser, document);
    }
    return rv;
}

enum pass { PASS_MEASURE, PASS_READ };

static int parse(struct vm_file *file, const struct buffer *text, struct fy_diag *diag, enum pass pass,
                 struct error *err)
{
    struct fy_parse_cfg config = {.diag = diag, .flags = pass == PASS_READ ? FYPCF_RESOLVE_DOCUMENT : 0};
    struct fy_parser *parser = fy_parser_create(&config);
    if (parser == NULL ||
        fy_parser_set_string(parser, (const char *)text->data, text->size) != 0) {
        fy_parser_destroy(parser);
        return error_set(err, -ENOMEM, "out of memory");
    }
    int rv = pass == PASS_READ ? add_documents(file, parser, err) : yaml_size_check(parser, file->path, err);
    void *at = NULL;
    if (rv == 0 && (fy_parser_get_stream_error(parser) || fy_diag_errors_iterate(diag, &at) != NULL)) {
        rv = parse_error(file->path, diag, err);
    }
    fy_parser_destroy(parser);
    return rv;
}

int vm_file_load(const char *path, struct vm_file *ret_file, struct error *err)
{
    CLEANUP(buffer_done) struct buffer text;
    buffer_init(&text, LIMIT_API_BODY_BYTES);
    int rv = file_text_read(path, "-f", &text, err);
    if (rv != 0) {
        return rv;
    }
    struct vm_file file = {.path = path};
    struct fy_diag_cfg diag_config;
    fy_diag_cfg_default(&diag_config);
    diag_config.fp = NULL;
    struct fy_diag *diag = fy_diag_create(&diag_config);
    fy_diag_set_collect_errors(diag, true);
    rv = text.size != 0 ? parse(&file, &text, diag, PASS_MEASURE, err) : 0;
    rv = text.size != 0 && rv == 0 ? parse(&file, &text, diag, PASS_READ, err) : rv;
    fy_diag_destroy(diag);
    int line = rv != 0 && buffer_append(&text, "", 1) == 0 ? no_break_space_line((const char *)text.data) : 0;
    if (line != 0) {
        rv = tell_no_break_space(path, line, err);
    }
    if (rv == 0 && file.count == 0) {
        rv = error_set(err, DROVER_EBADINPUT, "%s: the file is empty; define a VM in it", path);
    }
    if (rv != 0) {
        vm_file_done(&file);
        return rv;
    }
    *ret_file = file;
    return 0;
}

void vm_file_done(struct vm_file *file)
{
    for (size_t i = 0; i < file->count; i++) {
        struct vm_file_vm *vm = &file->vms[i];
        for (size_t j = 0; j < vm->field_count; j++) {
            free(vm->fields[j].name);
            free(vm->fields[j].value);
        }
        free(vm->fields);
        json_decref(vm->body);
    }
    free(file->vms);
    *file = (struct vm_file){0};
}

int vm_file_line(const struct vm_file_vm *vm, const char *field)
{
    size_t size = strlen(field);
    while (size > 0) {
        for (size_t i = 0; i < vm->field_count; i++) {
            const char *name = vm->fields[i].name;
            if (strncmp(name, field, size) == 0 && strchr(".[", name[size]) != NULL) {
                return vm->fields[i].line;
            }
        }
        do {
            size--;
        } while (size > 0 && strchr(".[", field[size]) == NULL);
    }
    return vm->line;
}
