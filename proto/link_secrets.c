/* SPDX-License-Identifier: Apache-2.0 */
#include "proto/link_secrets.h"

#include <errno.h>
#include <string.h>

void link_secrets_encode(struct tls_traffic *traffic, Drover__LinkSecrets *ret_message)
{
    drover__link_secrets__init(ret_message);
    ret_message->send_secret = (ProtobufCBinaryData){traffic->secret_size, traffic->send.bytes};
    ret_message->records_sent = traffic->send.records;
    ret_message->receive_secret = (ProtobufCBinaryData){traffic->secret_size, traffic->receive.bytes};
    ret_message->records_received = traffic->receive.records;
    ret_message->key_updates = traffic->key_updates;
}

static void secret_take(const ProtobufCBinaryData *bytes, uint64_t records, struct tls_traffic_secret *ret_secret)
{
    memcpy(ret_secret->bytes, bytes->data, bytes->len);
    explicit_bzero(bytes->data, bytes->len);
    ret_secret->records = records;
}

int link_secrets_take(const Drover__LinkSecrets *message, struct tls_traffic *ret_traffic)
{
    size_t size = message->send_secret.len;
    if (message->receive_secret.len != size ||
        (size != 0 && size != TLS_TRAFFIC_SECRET_AES_128 && size != TLS_TRAFFIC_SECRET_AES_256)) {
        return -EINVAL;
    }
    *ret_traffic = (struct tls_traffic){.secret_size = (uint32_t)size, .key_updates = message->key_updates};
    if (size != 0) {
        secret_take(&message->send_secret, message->records_sent, &ret_traffic->send);
        secret_take(&message->receive_secret, message->records_received, &ret_traffic->receive);
    }
    return 0;
}
