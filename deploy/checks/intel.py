# SPDX-License-Identifier: Apache-2.0
"""What 'deploy/check --all' runs on emulated Intel hosts (tests/lab/lab/intel/README.md)."""
import shlex
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

MODELS = ("haswell", "skylake", "sapphire-rapids")
GOLDEN_RELEASES = {"2114098e": 4, "0.3.0": 5}  # with their newest machine versions
# The cases in which the CPU matters: entry and exit, interrupts, saved state, dirty logging and EPT faults.
VMM_CASES = (
    "test_guest_boots_by_pvh_and_powers_off",
    "test_each_way_of_reset_boots_a_fresh_kernel",
    "test_resets_with_two_processors",
    "test_bios_boots_a_disk_and_obeys_the_order",
    "test_move_under_writes_loses_nothing",
    "test_clocks_go_on_over_a_move",
    "test_saved_state_comes_back_and_damaged_state_is_refused",
    "test_without_a_lease_it_never_enters",
    "test_vcpus_stop_at_the_deadline_though_all_other_threads_stand",
    "test_moves_under_disk_load_lose_nothing",
    "test_snapshot_of_running_guest_comes_back_whole",
    "test_a_running_vmm_is_in_its_jail",
    "test_a_new_guest_has_fast_strings_a_cpu_name_and_a_pci_window_within_its_address_bits",
    "test_a_guest_keeps_its_limited_cpu_through_a_migration_and_a_reset_on_a_better_host",
    "test_guest_of_another_vendors_processor_is_refused",
)
GOLDEN_CASES = tuple(name.replace(".", "_") for release, machine in GOLDEN_RELEASES.items()
                     for name in (f"test_machine_{machine}_of_{release}_arrives_and_goes_on", f"test_snapshot_of_{release}_goes_on_with_its_disk",
                                  f"test_uefi_machine_of_{release}_loads_whole"))
QEMU_CASES = ("test_a_guest_sees_what_it_sees_under_qemu", "test_a_hyperv_guest_sees_what_it_sees_under_qemu")


@dataclass(frozen=True)
class Boot:
    """One boot of a host, and the cases that it runs, by their program in tests/kvm."""
    model: str
    suites: Mapping[str, Sequence[str]]
    memory_mib: int = 1024

    @property
    def cases(self) -> list[str]:
        return [name for names in self.suites.values() for name in names]

    def command(self, top: str, carried: str) -> list[str]:
        """The directory `carried` goes from each boot of a piece to the next."""
        lines = [f"{shlex.join([f'{top}/tests/kvm/{suite}', *names])} || status=1" for suite, names in self.suites.items()]
        return [f"{top}/tests/lab/here", "--intel", self.model, "--memory", str(self.memory_mib), "--keep", carried,
                "env", f"DROVER_SNAPSHOTS={carried}", "sh", "-c", "; ".join(["status=0", *lines, "exit $status"])]


EACH_MODEL = {"test_vmm": VMM_CASES + GOLDEN_CASES, "test_qemu": QEMU_CASES, "linux-guest": ["test_linux_migrates_under_load"]}
PIECES = {
    **{f"intel: {model}": [Boot(model, EACH_MODEL, 3584)] for model in MODELS},
    # Haswell has the fastest TSC of the three, and cannot scale it.
    "intel: snapshots": [Boot("skylake", {"linux-guest": ["test_linux_is_saved_under_load"]}),
                         Boot("sapphire-rapids", {"linux-guest": ["test_saved_linux_goes_on_and_is_saved_again"]}),
                         Boot("haswell", {"linux-guest": ["test_saved_linux_has_punctual_timers_after_a_reboot"]}),
                         Boot("skylake", {"linux-guest": ["test_saved_linux_goes_on_and_is_saved_again"]})],
}
