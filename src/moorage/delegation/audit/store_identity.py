"""Distinguish another store from an older state of the same one.

A store's ID is a change with the number 0. `init` and `restore` each write a new one, and a restored store also keeps
those of its predecessors. Nodes remember them like any other change.
"""

from collections.abc import Mapping
from pathlib import Path
from typing import Final

from moorage.core.errors import RefusedError

from .checkpoint import BASELINE, ChangeId, Checkpoint

_UPGRADED: Final = "upgraded-"


def new_store_id() -> ChangeId:
    return ChangeId.of_new_writer(0)


def upgraded_store_id() -> ChangeId:
    """An ID for a store that was created without one. Unlike the others, the store's early states lack it."""
    return ChangeId(_UPGRADED + new_store_id().writer, 0)


def store_ids(checkpoint: Checkpoint) -> list[ChangeId]:
    return [change for change in checkpoint.last_changes() if change.number == 0 and change != BASELINE]


def is_foreign(node: Checkpoint, store: Checkpoint) -> bool:
    """Whether a node has served another store, such as a trial or a restored copy of this one."""
    unknown = store.lacks(store_ids(node))
    if not unknown:
        return False
    if not all(map(_is_from_upgrade, unknown)):
        return True

    # This may be the node's own store from before its upgrade. Such a store may have recorded no changes.
    has_history = any(change != BASELINE and not _is_from_upgrade(change) for change in store.last_changes())
    return has_history and not node.shares_history(store)


def _is_from_upgrade(change: ChangeId) -> bool:
    return change.writer.startswith(_UPGRADED)


def refuse_foreign_node(directory: Path, node: Checkpoint, store: Checkpoint, location: str) -> None:
    if not is_foreign(node, store):
        return

    fix = "Correct [storage]. To add this node to this store instead, move the directory away"
    if node.shares_history(store):
        fix = (
            "Check [storage]. If the other store was a trial, move the directory away. If it replaced this one, this"
            " one may lack revocations: run `moorage delegation backup`, then `moorage delegation restore` into an"
            " empty store with the audit directory of every node"
        )
    problem = f"{directory} has the history of another store, not of {location}"
    raise RefusedError("delegation.audit_directory", problem, fix)


def refuse_unrelated_logs(checkpoints: Mapping[Path, Checkpoint], backup: Checkpoint) -> None:
    """Keep a restore from replaying the clients of another installation that has the same master key."""
    if not store_ids(backup):
        return

    # A checkpoint may lack the changes from before its node started, so another may have to link it to the backup.
    related = backup.model_copy(deep=True)
    for checkpoint in filter(backup.shares_history, checkpoints.values()):
        related.merge(checkpoint)

    for path, checkpoint in checkpoints.items():
        if store_ids(checkpoint) and not checkpoint.shares_history(related):
            raise RefusedError(
                str(path.parent),
                "is the audit directory of another store, not of the one that was backed up",
                "Leave it out, or move it away if it is this node's own",
            )
