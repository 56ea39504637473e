/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/vm/yaml_size.h"

#include <jansson.h>
#include <libfyaml.h>

#include "base/err.h"

#define DEPTH_MAX  32
#define NODE_BYTES 256         /* about what a node takes beside its text */
#define BYTES_MAX  (128 << 20) /* enough for the most VMs of a cluster, each with the largest user data */

struct measure {
    json_t *anchors; /* the size of each one's node; -1 while that is open */
    json_int_t bytes;
    struct {
        json_t *size; /* in `anchors`; NULL: the node has no anchor */
        json_int_t bytes_before;
    } open[DEPTH_MAX];
    unsigned depth;
};

/* These return what is wrong; NULL: nothing. */
static const char *open_node(struct measure *measure, struct fy_token *anchor)
{
    if (measure->depth == DEPTH_MAX) {
        return "nested too deeply for a VM specification; see docs/reference/api-fields.md";
    }
    json_t *size = anchor != NULL ? json_integer(-1) : NULL;
    measure->open[measure->depth].size = size;
    measure->open[measure->depth++].bytes_before = measure->bytes;
    measure->bytes += NODE_BYTES;
    return anchor == NULL || json_object_set(measure->anchors, fy_token_get_text0(anchor), size) == 0 ? NULL
                                                                                                      : "out of memory";
}

static void close_node(struct measure *measure)
{
    if (measure->depth > 0 && measure->open[--measure->depth].size != NULL) {
        json_t *size = measure->open[measure->depth].size;
        (void)json_integer_set(size, measure->bytes - measure->open[measure->depth].bytes_before); /* it is one */
        json_decref(size);
    }
}

static const char *add_alias(struct measure *measure, struct fy_token *anchor)
{
    json_int_t bytes = json_integer_value(json_object_get(measure->anchors, fy_token_get_text0(anchor)));
    if (bytes <= 0) {
        return "invalid alias; define its anchor earlier in the same document";
    }
    measure->bytes += bytes;
    return measure->bytes > BYTES_MAX ? "the aliases expand to too much data; nest fewer of them, or split the file"
                                      : NULL;
}

static const char *add_event(struct measure *measure, const struct fy_event *event)
{
    const char *fault = NULL;
    switch (event->type) {
    case FYET_DOCUMENT_START:
        (void)json_object_clear(measure->anchors); /* without memory, the first anchor fails */
        return NULL;
    case FYET_MAPPING_START:
        return open_node(measure, event->mapping_start.anchor);
    case FYET_SEQUENCE_START:
        return open_node(measure, event->sequence_start.anchor);
    case FYET_SCALAR:
        fault = open_node(measure, event->scalar.anchor);
        measure->bytes += (json_int_t)fy_token_get_text_length(event->scalar.value);
        close_node(measure);
        return fault;
    case FYET_MAPPING_END:
    case FYET_SEQUENCE_END:
        close_node(measure);
        return NULL;
    case FYET_ALIAS:
        return add_alias(measure, event->alias.anchor);
    default:
        return NULL;
    }
}

int yaml_size_check(struct fy_parser *parser, const char *path, struct error *err)
{
    struct measure measure = {.anchors = json_object()};
    struct fy_event *event = NULL;
    int rv = 0;
    while (rv == 0 && (event = fy_parser_parse(parser)) != NULL) {
        const char *fault = add_event(&measure, event);
        if (fault != NULL) {
            const struct fy_mark *mark = fy_event_start_mark(event);
            rv = error_set(err, DROVER_EBADINPUT, "%s:%d: %s", path, mark != NULL ? mark->line + 1 : 1, fault);
        }
        fy_parser_event_free(parser, event);
    }
    while (measure.depth > 0) {
        close_node(&measure);
    }
    json_decref(measure.anchors);
    return rv;
}
