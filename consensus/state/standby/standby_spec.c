/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/standby/standby_spec.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/id.h"
#include "base/limits.h"
#include "consensus/events/refusal.h"
#include "consensus/spec/image_name.h"
#include "consensus/spec/vm_spec.h"
#include "consensus/spec/vm_spec_hardware.h"
#include "consensus/state/image/image.h"
#include "consensus/state/record.h"
#include "consensus/state/standby/standby.h"
#include "proto/machine.h"
#include "proto/pci_place.h"

#define IMAGES_MAX     (LIMIT_VM_CDROMS + 2)
#define DISK_BYTES_MAX (UINT64_C(1) << 44)
#define MIB            (UINT64_C(1) << 20)
#define CLOCK_OFF_S    (INT64_C(200) * 366 * 86400)

/* Where packages and people put what machines boot from, and nobody puts secrets. */
static bool is_public(const char *path)
{
    static const char *const folders[] = {"/boot/", "/usr/", "/opt/"};
    bool public = path[0] != '/';
    for (size_t i = 0; i < sizeof(folders) / sizeof(folders[0]); i++) {
        public |= strncmp(path, folders[i], strlen(folders[i])) == 0;
    }
    return public;
}

static int name_disk(char **path, uint32_t place)
{
    char text[32];
    (void)snprintf(text, sizeof(text), "/dev/standby-%u", place);
    return record_set_string(path, text);
}

static int clean_disks(const Drover__StandbyVersion *offer, Drover__VmSpec *spec, struct error *err)
{
    uint32_t seen = 0;
    int rv = 0;
    record_clear_string(&spec->vars);
    spec->vars_disk_id = 0;
    for (size_t i = 0; rv == 0 && i < spec->n_disks; i++) {
        Drover__DiskSpec *disk = spec->disks[i];
        if (!disk->cdrom || !image_name_valid(disk->path)) {
            record_clear_string(&disk->path);
        }
        record_clear_string(&disk->disk);
        record_clear_string(&disk->key_file);
        record_clear_string(&disk->image);
        record_clear_string(&disk->cache);
        record_clear_string(&disk->pool);
        disk->disk_id = disk->since_epoch = disk->size = 0;
        disk->leaves = false;
        rv = disk->cdrom ? 0 : record_set_string(&disk->format, "raw");
    }
    for (size_t i = 0; rv == 0 && i < offer->n_disks; i++) {
        const Drover__BackupDisk *disk = offer->disks[i];
        if (disk->place != i + 1 || disk->vm_disk > spec->n_disks || (seen >> disk->vm_disk & 1) != 0 ||
            (disk->vm_disk != 0 && spec->disks[disk->vm_disk - 1]->cdrom) || disk->size_bytes == 0 ||
            disk->size_bytes % MIB != 0 || disk->size_bytes > DISK_BYTES_MAX) {
            return refusal_set(err, REFUSAL(STANDBY_DISKS_MISMATCH));
        }
        record_clear_string(&offer->disks[i]->pool);
        seen |= 1u << disk->vm_disk;
        rv = name_disk(disk->vm_disk == 0 ? &spec->vars : &spec->disks[disk->vm_disk - 1]->path, disk->place);
    }
    for (size_t i = 0; rv == 0 && i < spec->n_disks; i++) {
        rv = spec->disks[i]->cdrom || spec->disks[i]->path[0] != '\0' ? 0
                                                                      : refusal_set(err, REFUSAL(STANDBY_DISK_MISSING));
    }
    return rv;
}

static bool place_valid(const char *place)
{
    unsigned slot = 0;
    return place[0] == '\0' || pci_place_parse(place, strlen(place), &slot);
}

static int check_rest(const Drover__StandbyMachine *machine, uint32_t level, struct error *err)
{
    const Drover__VmSpec *spec = machine->spec;
    const Drover__DevicePlaces *places = machine->places;
    uint8_t uuid[ID_UUID_SIZE];
    bool valid =
        machine->n_images <= IMAGES_MAX && (machine->uuid[0] == '\0' || id_uuid_parse(machine->uuid, uuid) >= 0) &&
        (places == NULL || (place_valid(places->random) && place_valid(places->console) &&
                            place_valid(places->balloon) && place_valid(places->vsock))) &&
        (machine->clock == NULL || (machine->clock->offset_s < CLOCK_OFF_S && machine->clock->offset_s > -CLOCK_OFF_S));
    for (size_t i = 0; valid && i < machine->n_images; i++) {
        const Drover__StandbyImage *image = machine->images[i];
        valid = image_name_valid(image->name) && strlen(image->sha256) == IMAGE_SHA256_SIZE - 1 &&
                strspn(image->sha256, "0123456789abcdef") == IMAGE_SHA256_SIZE - 1 &&
                image->size_bytes <= DISK_BYTES_MAX;
    }
    if (!valid) {
        return refusal_set(err, REFUSAL(STANDBY_SPEC_INVALID));
    }
    if (machine->machine > machine_newest_at(level)) {
        return refusal_set(err, REFUSAL(STANDBY_NEEDS_NEWER_RELEASE));
    }
    return is_public(spec->kernel) && is_public(spec->initrd) && is_public(spec->firmware)
               ? 0
               : refusal_set(err, REFUSAL(STANDBY_BOOTS_HOST_FILE));
}

int standby_spec_clean(Drover__StandbyVersion *offer, uint32_t level, struct error *err)
{
    Drover__VmSpec *spec = offer->machine != NULL ? offer->machine->spec : NULL;
    if (spec == NULL || !standby_id_valid(offer->id) || offer->n_disks == 0 || spec->n_disks > LIMIT_VM_DISKS) {
        return refusal_set(err, REFUSAL(STANDBY_SPEC_INVALID));
    }
    record_clear_string(&offer->uid);
    offer->snapshot_id = offer->changed_bytes = offer->sent_bytes = 0;
    offer->whole = offer->held = offer->compared = false;
    char **const local[] = {&spec->hosts,        &spec->not_hosts,  &spec->usb,    &spec->tags,
                            &spec->cpu_affinity, &spec->host_paths, &spec->devices};
    for (size_t i = 0; i < sizeof(local) / sizeof(local[0]); i++) {
        record_clear_string(local[i]);
    }
    spec->huge_pages = spec->prealloc = spec->no_standby = false;
    spec->vsock_cid = 0;
    for (size_t i = 0; i < spec->n_nics; i++) {
        spec->nics[i]->cluster_ports = spec->nics[i]->leaves = false;
        spec->nics[i]->since_epoch = 0;
    }
    int rv = clean_disks(offer, spec, err);
    rv = rv != 0 ? rv : check_rest(offer->machine, level, err);
    rv = rv != 0 ? rv : vm_spec_hardware_check_level(spec, level, err);
    return rv != 0 ? rv : vm_spec_check(spec, err) != 0 ? DROVER_EBADINPUT : 0;
}

/* ---- for this site ----------------------------------------------------------------- */

const Drover__ImageRecord *standby_spec_image(const Drover__ClusterState *record, const Drover__StandbyImage *image)
{
    for (size_t i = 0; i < record->n_images; i++) {
        const Drover__ImageRecord *own = record->images[i];
        if (!own->removing && !own->passing && own->bin_id == 0 && strcmp(own->sha256, image->sha256) == 0) {
            return own;
        }
    }
    return NULL;
}

/* DROVER_ENOTFOUND leaves it as it is. */
static int name_image(const Drover__ClusterState *record, const Drover__StandbyMachine *machine, char **name)
{
    if (!image_name_valid(*name)) {
        return 0;
    }
    for (size_t i = 0; i < machine->n_images; i++) {
        const Drover__ImageRecord *own = standby_spec_image(record, machine->images[i]);
        if (own != NULL && strcmp(machine->images[i]->name, *name) == 0) {
            return record_set_string(name, own->name);
        }
    }
    return DROVER_ENOTFOUND;
}

/* A mapped VLAN overrides the NIC's named network. Otherwise the gate binds it to this site's network of that name. */
static int name_network(const Drover__Site *site, Drover__NicSpec *nic)
{
    char vlan[16];
    bool bridged = false;
    int rv = 0;
    (void)snprintf(vlan, sizeof(vlan), "%u", nic->vlan);
    for (size_t i = 0; rv == 0 && i < site->n_networks; i++) {
        const Drover__SiteNetwork *network = site->networks[i];
        if (strcmp(network->from, vlan) == 0) {
            nic->vlan = (uint32_t)strtoul(network->to, NULL, 10);
            record_clear_string(&nic->network);
        } else if (!bridged && strcmp(network->from, nic->bridge) == 0) {
            bridged = true;
            rv = record_set_string(&nic->bridge, network->to);
        }
    }
    return rv;
}

int standby_spec_describe(const Drover__ClusterState *record, const Drover__Site *site,
                          const Drover__StandbyMachine *machine, Drover__VmSpec **ret_spec, struct error *err)
{
    Drover__VmSpec *spec = record_copy(machine->spec);
    int rv = spec == NULL ? -ENOMEM : name_image(record, machine, &spec->kernel);
    rv = rv != 0 ? rv : name_image(record, machine, &spec->initrd);
    rv = rv != 0 || spec->uuid[0] != '\0' ? rv : record_set_string(&spec->uuid, machine->uuid);
    for (size_t i = 0; rv == 0 && i < spec->n_disks; i++) {
        rv = spec->disks[i]->cdrom ? name_image(record, machine, &spec->disks[i]->path) : 0;
        if (rv == DROVER_ENOTFOUND) {
            record_clear_string(&spec->disks[i]->path);
            rv = 0;
        }
    }
    for (size_t i = 0; rv == 0 && i < spec->n_nics; i++) {
        rv = name_network(site, spec->nics[i]);
    }
    if (rv != 0) {
        record_free(spec);
        return rv == -ENOMEM
                   ? error_set(err, rv, "out of memory")
                   : error_refuse(err, rv, "boot_image_not_replicated",
                                  "the boot image of VM '%s{vm}' has not been replicated to this site: add it "
                                  "with 'drover image add'",
                                  machine->spec->name);
    }
    *ret_spec = spec;
    return 0;
}
