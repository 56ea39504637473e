// SPDX-License-Identifier: Apache-2.0
// The manual of this very version: which chapter of it is about a page, or about a refusal.

const OF_PAGES = {
    standby: ['disaster-recovery', 'Disaster recovery'], tasks: ['tasks', 'Monitor and cancel tasks'],
    updates: ['updates', 'Update and upgrade hosts'],
    '': ['web-ui', 'Use the web UI'], vms: ['vms', 'Manage virtual machines'], hosts: ['hosts', 'Manage hosts'], storage: ['storage', 'Manage storage and disks'], networks: ['networking#add-a-named-network-port-group', 'Add a named network (port group)'], backups: ['backup', 'Back up and restore VMs'],
    events: ['events', 'Events'], audit: ['audit-log', 'Audit log: find who changed what'], people: ['users#add-users-and-assign-roles', 'Add users and assign roles'], settings: ['settings', 'Settings and ports'], new: ['vms#create-a-vm-from-an-iso', 'Create a VM from an ISO'], ova: ['import#import-an-ova-ovf-or-vmdk', 'Import an OVA, OVF or VMDK'], 'move-in': ['import', 'Import VMs'],
};
const OF_TABS = {
    'vms/log': ['troubleshooting#read-logs', 'Read logs'], 'hosts/log': ['troubleshooting#read-logs', 'Read logs'],
    'vms/settings': ['vms#change-memory-cpus-or-boot-order', 'Change memory, CPUs or boot order'], 'vms/hardware': ['vms#hot-add-or-remove-disks-nics-and-cd-roms', 'Hot-add or remove disks, NICs and CD-ROMs'],
    'vms/snapshots': ['vms#create-revert-and-delete-snapshots', 'Create, revert and delete snapshots'], 'vms/backups': OF_PAGES.backups,
    'vms/permissions': ['users#grant-permissions-on-specific-vms', 'Grant permissions on specific VMs'], 'hosts/updates': OF_PAGES.updates,
    'hosts/performance': ['monitoring#performance-graphs', 'Performance graphs'], 'hosts/storage': OF_PAGES.storage, 'hosts/network': ['networking', 'Configure networking'],
    'hosts/fencing': ['high-availability#configure-fencing-ipmi-idrac-ilo-redfish', 'Configure fencing (IPMI, iDRAC, iLO, Redfish)'],
};
/** @type {[RegExp, string, string][]} */
const OF_REQUESTS = [              // by their paths; the first that fits
    [/^pools|\/move-pool$/, 'pools', 'Use storage pools: SSD and HDD, NFS, Ceph'],
    [/^tasks/, 'tasks#cancel-a-task', 'Cancel a task'],
    [/^vms\/[^/]+\/(migrate|cancel)$/, 'live-migration#migration-fails-or-is-refused', 'Migration fails or is refused'],
    [/^vms\/[^/]+\/start$/, 'troubleshooting#vm-does-not-start', 'VM does not start'],
    [/^vms\/[^/]+\/(snapshots|back$|clone)/, 'vms#create-revert-and-delete-snapshots', 'Create, revert and delete snapshots'],
    [/^backups\/\d+\/files|^nodes\/[^/]+\/files/, 'backup#restore-individual-files', 'Restore individual files'],
    [/^backups|^vms\/[^/]+\/(backup|restore)/, 'backup#troubleshoot-failed-backups', 'Troubleshoot failed backups'],
    [/^(images|uploads)/, 'vms#upload-iso-and-disk-images', 'Upload ISO and disk images'],
    [/^nodes\/[^/]+\/power/, 'high-availability#configure-fencing-ipmi-idrac-ilo-redfish', 'Configure fencing (IPMI, iDRAC, iLO, Redfish)'],
    [/^directory/, 'users#connect-active-directory-or-ldap', 'Connect Active Directory or LDAP'],
    [/^notify/, 'monitoring#send-alerts-by-email-or-webhook', 'Send alerts by email or webhook'],
    [/^rights/, 'users#grant-permissions-on-specific-vms', 'Grant permissions on specific VMs'],
    [/^web\/certificate/, 'web-ui#replace-the-tls-certificate', 'Replace the TLS certificate'],
];
const OF_ROLES = ['users#add-users-and-assign-roles', 'Add users and assign roles'];

const linkOf = (/** @type {any[]} */ [page, title]) => ({ href: `manual/${page.replace(/(#.*)?$/, '.html$1')}`, title });

export const chapterOfPage = (place, tab = '') => linkOf(OF_TABS[`${place}/${tab}`] ?? (Object.hasOwn(OF_PAGES, place) ? OF_PAGES[place] : OF_PAGES['']));

// Without one of its own, or without a refusal: that of the page that is open.
export function chapterOfRefusal({ code = '', path = '' } = {}) {
    const found = code === 'role' ? OF_ROLES : OF_REQUESTS.find(([pattern]) => pattern.test(path))?.slice(1);
    return found ? linkOf(found) : chapterOfPage(location.hash.split('/')[1] ?? '');
}
