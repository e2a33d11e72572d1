"""What a restore prints about the backup and about its own result."""

from parkingd.core.lot.access import Access
from parkingd.core.lot.metadata import founded_ms
from parkingd.core.time.zones import local_text
from parkingd.formats.documents.printable import printable
from parkingd.storage.restore.checked_backup import CheckedBackup
from parkingd.storage.restore.replacement import Replaced


def backup_summary(backup: CheckedBackup) -> str:
    """Whose backup this is, its date and its counts."""
    lot = backup.lot
    assert lot.lot is not None
    grants = Access(lot.access).grants.values()
    accounts = sum(it.is_account for it in grants)
    founded = local_text(lot.time_zone, founded_ms(lot.lot))
    rows = {
        "node": backup.owner or "unreadable",
        "car park": f"{lot.spaces:,} spaces, founded {founded}",
        "last change": local_text(lot.time_zone, backup.changed_ms),
        "cars": f"{backup.cars:,}",
        "known plates": f"{backup.known_plates:,}",
        "cameras": len(lot.devices.cameras),
        "tokens": len(grants) - accounts,
        "accounts": accounts,
    }
    title = "The backup is intact:" if backup.damage is None else "The readable part of the backup:"
    return "\n".join([title, *(printable(f"  {key:<13} {it}") for key, it in rows.items())])


def restore_summary(replaced: Replaced) -> str:
    """What the operator has to know after a restore."""
    if replaced.removals is None:
        removals = (
            "Without such a member, remove again the tokens and accounts, and forget again the "
            "plates,\nthat were removed or forgotten since the backup."
        )
    else:
        removals = f"Removed tokens and accounts, and erasures, carried over: {replaced.removals}."
    return (
        "The backup is restored. Members that kept their record add all later changes to it.\n"
        + removals
    )
