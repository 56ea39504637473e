/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/spec/vm_static_ip.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "consensus/events/refusal.h"
#include "consensus/spec/text.h"

#define LIST_SIZE 256u /* of the name servers, and of the search domains */

static unsigned bits_of(const struct vm_static_ip *ip)
{
    return ip->v6 ? 128 : 32;
}

static bool bit_at(const struct vm_static_ip *ip, unsigned index)
{
    return (ip->bytes[index / 8] >> (7 - index % 8) & 1) != 0;
}

bool vm_static_ip_parse(const char *text, struct vm_static_ip *ret_ip)
{
    char address[INET6_ADDRSTRLEN];
    size_t size = strcspn(text, "/");
    if (size == 0 || size >= sizeof(address)) {
        return false;
    }
    (void)snprintf(address, sizeof(address), "%.*s", (int)size, text);
    struct vm_static_ip ip = {.v6 = strchr(address, ':') != NULL};
    if (inet_pton(ip.v6 ? AF_INET6 : AF_INET, address, ip.bytes) != 1) {
        return false;
    }
    if (text[size] == '/') {
        const char *digits = text + size + 1;
        size_t count = strspn(digits, "0123456789");
        ip.prefix = count <= 3 && digits[count] == '\0' && digits[0] != '0' ? (unsigned)strtoul(digits, NULL, 10) : 0;
        if (ip.prefix == 0 || ip.prefix > bits_of(&ip)) {
            return false;
        }
    }
    *ret_ip = ip;
    return true;
}

bool vm_static_ip_equal(const struct vm_static_ip *one, const struct vm_static_ip *other)
{
    return one->v6 == other->v6 && memcmp(one->bytes, other->bytes, sizeof(one->bytes)) == 0;
}

static bool is_link_local(const struct vm_static_ip *ip)
{
    return ip->v6 && ip->bytes[0] == 0xfe && (ip->bytes[1] & 0xc0) == 0x80;
}

/* Not unspecified, loopback, IPv4-mapped, multicast or reserved. */
static bool is_unicast(const struct vm_static_ip *ip)
{
    return ip->bytes[0] != 0 && (ip->v6 ? ip->bytes[0] != 0xff : ip->bytes[0] != 127 && ip->bytes[0] < 224);
}

/* The address of an IPv4 subnet itself, or its broadcast address. A /31 has neither (RFC 3021). */
static bool is_subnet_edge(const struct vm_static_ip *ip, unsigned prefix)
{
    bool edge = !ip->v6 && prefix <= 30;
    for (unsigned i = prefix; edge && i < 32; i++) {
        edge = bit_at(ip, i) == bit_at(ip, 31);
    }
    return edge;
}

bool vm_static_ip_reaches(const char *cidr, const char *gateway)
{
    struct vm_static_ip own;
    struct vm_static_ip other;
    if (!vm_static_ip_parse(cidr, &own) || !vm_static_ip_parse(gateway, &other) || own.v6 != other.v6) {
        return false;
    }
    for (unsigned i = 0; i < own.prefix; i++) {
        if (bit_at(&own, i) != bit_at(&other, i)) {
            return is_link_local(&other);
        }
    }
    return true;
}

bool vm_static_ip_on_nic(const Drover__NicSpec *nic)
{
    return nic->ip[0] != '\0' || nic->ip6[0] != '\0';
}

bool vm_static_ip_wanted(const Drover__VmSpec *spec)
{
    for (size_t i = 0; i < spec->n_nics; i++) {
        if (vm_static_ip_on_nic(spec->nics[i])) {
            return true;
        }
    }
    return false;
}

static int check_address(const char *text, bool v6, struct error *err)
{
    struct vm_static_ip ip;
    if (text[0] == '\0' || (!v6 && strcmp(text, VM_STATIC_IP_DHCP) == 0)) {
        return 0;
    }
    if (!vm_static_ip_parse(text, &ip) || ip.v6 != v6 || ip.prefix == 0) {
        return refusal_set(err, REFUSAL(IP_INVALID), text, v6 ? "IPv6" : "IPv4",
                           v6 ? "2001:db8::20/64" : "10.0.0.20/24, or dhcp");
    }
    if (!is_unicast(&ip) || is_link_local(&ip) || is_subnet_edge(&ip, ip.prefix)) {
        return refusal_set(err, REFUSAL(IP_RESERVED), text);
    }
    return 0;
}

static int check_gateway(const char *cidr, const char *text, bool v6, struct error *err)
{
    struct vm_static_ip own;
    struct vm_static_ip gateway;
    if (text[0] == '\0') {
        return 0;
    }
    if (!vm_static_ip_parse(text, &gateway) || gateway.v6 != v6 || gateway.prefix != 0 || !is_unicast(&gateway)) {
        return refusal_set(err, REFUSAL(GATEWAY_INVALID), text, v6 ? "2001:db8::1" : "10.0.0.1");
    }
    if (!vm_static_ip_parse(cidr, &own)) {
        return refusal_set(err, REFUSAL(GATEWAY_WITHOUT_IP), text, v6 ? "IPv6" : "IPv4");
    }
    if (own.prefix != bits_of(&own) && !vm_static_ip_reaches(cidr, text)) {
        return refusal_set(err, REFUSAL(GATEWAY_OUTSIDE_SUBNET), text, cidr, bits_of(&own));
    }
    if (vm_static_ip_equal(&own, &gateway) || is_subnet_edge(&gateway, own.prefix)) {
        return refusal_set(err, REFUSAL(GATEWAY_RESERVED), text);
    }
    return 0;
}

static bool is_same_address(const char *one, const char *other)
{
    struct vm_static_ip first;
    struct vm_static_ip second;
    return vm_static_ip_parse(one, &first) && vm_static_ip_parse(other, &second) && vm_static_ip_equal(&first, &second);
}

static int check_pair(const Drover__NicSpec *earlier, const Drover__NicSpec *nic, struct error *err)
{
    if (is_same_address(earlier->ip, nic->ip) || is_same_address(earlier->ip6, nic->ip6)) {
        return refusal_set(err, REFUSAL(IP_DUPLICATE));
    }
    if ((earlier->gateway[0] != '\0' && nic->gateway[0] != '\0') ||
        (earlier->gateway6[0] != '\0' && nic->gateway6[0] != '\0')) {
        return refusal_set(err, REFUSAL(GATEWAY_DUPLICATE));
    }
    return 0;
}

static bool is_server(const char *text)
{
    struct vm_static_ip ip;
    return vm_static_ip_parse(text, &ip) && ip.prefix == 0;
}

static bool is_domain(const char *text)
{
    return text_word_valid(text, LIST_SIZE) && text[0] != '.' && text[0] != '-' && strstr(text, "..") == NULL;
}

static bool is_list_of(const char *list, bool (*is_item)(const char *text))
{
    char copy[LIST_SIZE];
    bool valid = (size_t)snprintf(copy, sizeof(copy), "%s", list) < sizeof(copy);
    for (char *rest = list[0] != '\0' ? copy : NULL; valid && rest != NULL;) {
        valid = is_item(strsep(&rest, ","));
    }
    return valid;
}

int vm_static_ip_check(const Drover__VmSpec *spec, struct error *err)
{
    int rv = 0;
    for (size_t i = 0; rv == 0 && i < spec->n_nics; i++) {
        const Drover__NicSpec *nic = spec->nics[i];
        rv = check_address(nic->ip, false, err);
        rv = rv != 0 ? rv : check_address(nic->ip6, true, err);
        rv = rv != 0 ? rv : check_gateway(nic->ip, nic->gateway, false, err);
        rv = rv != 0 ? rv : check_gateway(nic->ip6, nic->gateway6, true, err);
        for (size_t k = 0; rv == 0 && k < i; k++) {
            rv = check_pair(spec->nics[k], nic, err);
        }
        rv = error_at(err, rv, i);
    }
    if (rv == 0 && !is_list_of(spec->dns, is_server)) {
        return refusal_set(err, REFUSAL(DNS_INVALID), spec->dns);
    }
    if (rv == 0 && !is_list_of(spec->dns_search, is_domain)) {
        return refusal_set(err, REFUSAL(DNS_SEARCH_INVALID), spec->dns_search);
    }
    return rv;
}
