"""Claim a machine's block of Service addresses, or name the machine that has it."""

import contextlib
from pathlib import Path

from moorage.app.machine.data_lock import data_flag
from moorage.app.machine.state import other_machines
from moorage.node.network.addresses import SERVICES, AddressesExhausted, Pool, claim

_RECORD = Path("node", "services")


def claim_addresses(data: Path) -> Pool:
    """Claim the data directory's block of Service addresses. If another machine has it, name that in the error.

    A copy or a backup of a data directory has the same block as its original, which may have been moved aside.
    """
    try:
        return claim(SERVICES, data / _RECORD, keep=True)
    except AddressesExhausted as error:
        for pid, folder in other_machines():
            if _has_same_block(data, folder):
                why = f"claimed by the machine in process {pid}, whose data is now in {folder}"
                fix = f"Stop it with `moorage down {data_flag(folder)}`, and then repeat this command"
                raise AddressesExhausted(error.what, why, fix) from None
        raise


def _has_same_block(data: Path, other: Path) -> bool:
    with contextlib.suppress(OSError):
        return (data / _RECORD).read_bytes() == (other / _RECORD).read_bytes()
    return False
