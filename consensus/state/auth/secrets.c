/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/auth/secrets.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"

static const struct {
    const ProtobufCMessageDescriptor *message;
    const char *field, *use;
} secrets[] = {
    {&drover__cluster_init__descriptor, "ca_key_pem", "ca"},
    {&drover__cluster_state__descriptor, "ca_key_pem", "ca"},
    {&drover__power_option__descriptor, "value", "power"},
    {&drover__notify_target__descriptor, "mail_password", "mail"},
    {&drover__notify_target__descriptor, "webhook", "webhook"},
    {&drover__directory__descriptor, "bind_password", "directory"},
    {&drover__backup_set__descriptor, "key", "backup-key"},
    {&drover__backup_set__descriptor, "password", "backup-password"},
    {&drover__backup_target__descriptor, "key", "backup-key"},
    {&drover__backup_target__descriptor, "password", "backup-password"},
    {&drover__backup_search__descriptor, "key", "backup-key"},
    {&drover__backup_search__descriptor, "password", "backup-password"},
    {&drover__backup_record__descriptor, "key", "backup-key"},
    {&drover__backup_record__descriptor, "password", "backup-password"},
    {&drover__backup_copy_set__descriptor, "password", "backup-password"},
    {&drover__backup_copy_place__descriptor, "key", "backup-key"},
    {&drover__backup_copy_place__descriptor, "password", "backup-password"},
    {&drover__import_source__descriptor, "password", "import-password"},
    {&drover__import_set__descriptor, "password", "import-password"},
    {&drover__import_record__descriptor, "password", "import-password"},
    {&drover__site__descriptor, "key", "site"},
    {&drover__ceph_pool__descriptor, "key", "ceph"},
    {&drover__pool_set__descriptor, "key", "ceph"},
    {&drover__disk_create__descriptor, "secret", "disk"},
    {&drover__disk_record__descriptor, "secret", "disk"},
    {&drover__user_set__descriptor, "password_hash", "login"},
    {&drover__user_record__descriptor, "password_hash", "login"},
    {&drover__user_code__descriptor, "key", "second-factor"},
    {&drover__user_record__descriptor, "code_key", "second-factor"},
};

/* Most of a state, where there is none. */
static bool has_none(const ProtobufCMessageDescriptor *message)
{
    return message == &drover__vm_record__descriptor || message == &drover__vm_spec__descriptor ||
           message == &drover__standby__descriptor || message == &drover__event__descriptor ||
           message == &drover__request_record__descriptor;
}

static const char *use_of(const ProtobufCMessage *message, const ProtobufCFieldDescriptor *field)
{
    for (size_t i = 0; i < sizeof(secrets) / sizeof(secrets[0]); i++) {
        if (secrets[i].message == message->descriptor && strcmp(secrets[i].field, field->name) == 0) {
            bool shown = message->descriptor == &drover__power_option__descriptor &&
                         !((const Drover__PowerOption *)message)->secret;
            return shown ? NULL : secrets[i].use;
        }
    }
    return NULL;
}

const void *secret_data(const struct secret *secret, size_t *ret_size)
{
    if (secret->text != NULL) {
        *ret_size = strlen(*secret->text);
        return *secret->text;
    }
    CHECK(secret->bytes != NULL); /* it is one of them */
    *ret_size = secret->bytes->len;
    return secret->bytes->data;
}

void secret_replace(const struct secret *secret, void *data, size_t size)
{
    size_t old_size = 0;
    void *old = (void *)(uintptr_t)secret_data(secret, &old_size);
    explicit_bzero(old, old_size);
    free(old);
    if (secret->text != NULL) {
        *secret->text = data;
    } else {
        *secret->bytes = (ProtobufCBinaryData){.len = size, .data = data};
    }
}

static int visit_value(ProtobufCMessage *message, const ProtobufCFieldDescriptor *field,
                       int (*visit)(void *owner, const struct secret *secret), void *owner)
{
    void *member = (char *)message + field->offset;
    struct secret secret = {.use = use_of(message, field)};
    size_t size = 0;
    if (secret.use == NULL) {
        return 0;
    }
    if (field->type == PROTOBUF_C_TYPE_STRING) {
        secret.text = member;
    } else {
        secret.bytes = member;
    }
    (void)secret_data(&secret, &size);
    return size == 0 ? 0 : visit(owner, &secret);
}

int secrets_each(void *message, int (*visit)(void *owner, const struct secret *secret), void *owner)
{
    ProtobufCMessage *of = message;
    if (of == NULL || has_none(of->descriptor)) {
        return 0;
    }
    int rv = 0;
    for (unsigned i = 0; rv == 0 && i < of->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &of->descriptor->fields[i];
        void *member = (char *)of + field->offset;
        const void *quantifier = (const char *)of + field->quantifier_offset;
        if ((field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0 && *(const uint32_t *)quantifier != field->id) {
            continue; /* another one is there */
        }
        if (field->label != PROTOBUF_C_LABEL_REPEATED && field->type == PROTOBUF_C_TYPE_MESSAGE) {
            rv = secrets_each(*(void **)member, visit, owner);
        } else if (field->type == PROTOBUF_C_TYPE_MESSAGE) {
            for (size_t j = 0; rv == 0 && j < *(const size_t *)quantifier; j++) {
                rv = secrets_each((*(void ***)member)[j], visit, owner);
            }
        } else if (field->label != PROTOBUF_C_LABEL_REPEATED &&
                   (field->type == PROTOBUF_C_TYPE_STRING || field->type == PROTOBUF_C_TYPE_BYTES)) {
            rv = visit_value(of, field, visit, owner);
        }
    }
    return rv;
}

bool secret_is_sealed(const void *data, size_t size)
{
    return size > strlen(SECRET_SEALED_MARK) && memcmp(data, SECRET_SEALED_MARK, strlen(SECRET_SEALED_MARK)) == 0;
}

bool secret_text_sealed(const char *text)
{
    return secret_is_sealed(text, strlen(text));
}
