# SPDX-License-Identifier: Apache-2.0
"""Pools on the Storage page and in forms."""
from selenium.webdriver.support.select import Select

from page import By, Cluster, Page, need, until

# These hosts store no disks, so the page gets one, an NFS pool, encrypted storage and deleted disks. Moves and purges are recorded.
SHARED_DISK = """const real = window.fetch; window.fetch = async (path, given = {}) => {
    if (String(path).endsWith('/move-pool')) { window.moved = [String(path).split('/v1/')[1], JSON.parse(given.body)]; return Response.json({}); }
    if (/v1.bin/.test(path)) {
        if (given.method === 'DELETE') (window.purged ??= []).push(String(path).split('/v1/')[1]);
        return Response.json({ bin: ['main', 'nas'].map((pool, id) => ({ id, kind: 'disk', name: 'old', pools: [pool], deleted_unix_ms: 1, goes_unix_ms: 1 })) });
    }
    if (/v1.(pools|storage)$/.test(path) && given.method !== 'POST') {
        const answer = await (await real(path, given)).json();
        answer.storage?.forEach((host) => { host.encrypted = true; });
        answer.pools?.push({ name: 'nas', id: 99, kind: 'nfs', state: 'ready', size_bytes: 2 ** 42, used_bytes: 2 ** 40, disks: 1,
                             hosts: [{ node: 'n1', ready: true }], nfs: { server: 'nas', path: '/vms' } });
        return Response.json(answer);
    }
    return String(path).endsWith('/disks')
        ? Response.json({ disks: [{ name: 'data', size: '1G', state: 'ready', pool: 'nas', copies: [], copies_wanted: 0 }] }) : real(path, given);
};"""


def choose(page: Page, field: str, value: str) -> None:
    Select(until(f"there is a choice of {field}", lambda: page.driver.find_elements(By.ID, field))[0]).select_by_value(value)


def open_menu(page: Page, name: str) -> None:
    until(f"{name} has a menu", lambda: page.driver.find_elements(By.CSS_SELECTOR, f"summary[aria-label='More for {name}']"))[0].click()


def empty_one_pool(page: Page) -> None:
    page.shows("disk old in nas")
    page.press("Empty recycle bin")
    choose(page, "pool", "nas")
    page.shows("drover recycle-bin empty --pool nas")
    page.press("Delete permanently")
    page.shows("The items from pool nas were deleted")
    need(page.driver.execute_script("return window.purged") == ["bin/1"], "other items were deleted")


def case_pools(c: Cluster) -> None:
    """A pool is added, chosen for a new VM and for a move, and removed. A key stays out of the command."""
    one = c.hosts[0]
    user = one.ok("user", "add", "anna", "--role", "admin")
    with Page(c.hosts[1]) as page:
        page.before_each_document(SHARED_DISK)
        page.first_login(user)
        page.open("storage")
        page.press("Add pool…")
        page.fill("name", "hdd")
        choose(page, "kind", "ceph")
        for field, text in (("key", "secret"), ("monitors", "127.0.0.9"), ("ceph-pool", "vms")):
            page.fill(field, text)
        page.shows("drover pool add hdd --ceph 127.0.0.9 --ceph-pool vms --key-file FILE")
        page.picture("pool-add")
        choose(page, "kind", "nfs")
        page.fill("server", "127.0.0.9:/volume1/vms")
        page.fill("options", "vers=3")
        page.shows("--nfs 127.0.0.9:/volume1/vms --options")
        choose(page, "kind", "replicated")
        page.press("Add this pool")
        page.shows("hdd was added")
        page.shows("Shared pool nas")
        page.shows("1 of 1 host ready")
        page.picture("pools")
        open_menu(page, "data")
        page.shows("Move to pool…")
        need("Move replica" not in page.text(), "a shared disk has actions for replicas")
        page.press("Move to pool…")
        choose(page, "pool", "hdd")
        until("decryption is offered", lambda: page.driver.find_elements(By.NAME, "decrypt"))[0].click()
        page.shows("drover disk move data --pool hdd --decrypt")
        page.picture("pool-move")
        page.press("Start move")
        moved = until("the move is requested", lambda: page.driver.execute_script("return window.moved"))
        need(moved == ["disks/data/move-pool", {"pool": "hdd", "leave_snapshots": False, "decrypt": True}], f"{moved}")
        page.open("new")
        choose(page, "pool", "hdd")
        page.shows("--disk 20G,pool=hdd")
        page.picture("pool-create")
        page.open("")
        page.shows("Pool nas")
        page.shows("3 TiB free")
        page.picture("pool-overview")
        page.open("storage")
        empty_one_pool(page)
        open_menu(page, "pool nas")
        page.press("Make default…")
        page.shows("no DR replication")
        page.press("Cancel")
        open_menu(page, "pool hdd")
        page.press("Remove pool…")
        page.press("Remove hdd")
        until("the pool is gone", lambda: len(one.ok("pool", "list")["pools"]) == 1)
        complaints = page.complaints()
        need(not complaints, f"the browser complains: {complaints}")


CASES = [case_pools]
