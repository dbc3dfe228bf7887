"""Fail a request on either kind of backup target, with a reason that Cinder logs or shows."""

from __future__ import annotations

from enum import Enum
from importlib import import_module
from typing import Any, NoReturn


class Refusal(Enum):
    """Why a restore must not start. Cinder's user messages store only the ID, so an ID cannot change after a release."""

    DATA_MISSING = ("M01", "The backup target lacks the data of this backup", "Restore another backup")
    KEY_UNKNOWN = (
        "M02",
        "The backup is encrypted, and the backup target lacks the metadata that names its key",
        "Restore another backup, or ask an administrator to recover that metadata",
    )
    ADDS_ENCRYPTION = (
        "M03",
        "The backup is not encrypted, and a restore cannot encrypt it",
        "Restore it into a volume type without encryption",
    )
    OTHER_TYPE = (
        "M04",
        "The backup is encrypted, and the volume has another type than the one that it was taken from",
        "Restore it into a volume of that type",
    )
    OTHER_FORMAT = (
        "M05",
        "Only one of the backup and the volume has the format qcow2, and a restore does not convert it",
        "Restore it on the kind of backend that it was taken from, which is NFS or Ceph",
    )
    OTHER_SIZE = (
        "M06",
        "The backup has the format qcow2, which keeps its own size",
        "Restore it into a volume of the backup's size, and then extend that",
    )

    def __init__(self, id: str, problem: str, fix: str) -> None:
        self.problem = problem
        self.fix = fix
        self.detail = (id, f"{problem}, so nothing was written to the volume. {fix}.")


def add_message_details() -> None:
    """Let Cinder store and show each refusal as a user message."""
    details = import_module("cinder.message.message_field").Detail
    details.ALL = (*details.ALL, *(refusal.detail for refusal in Refusal))


def refuse(reason: str) -> NoReturn:
    raise import_module("cinder.exception").InvalidBackup(reason=reason)


def refuse_restore(context: Any, volume_id: str, refusal: Refusal, evidence: str = "") -> NoReturn:
    """Give the volume's owner a message, and log the evidence, which can name a pool or a file.

    Cinder sets the volume to `error_restoring` anyway, so the audit's advice sends the user to these words.
    """
    action = import_module("cinder.message.message_field").Action.BACKUP_RESTORE
    import_module("cinder.message.api").API().create(context, action, resource_uuid=volume_id, detail=refusal.detail)

    problem = f"{refusal.problem} ({evidence})" if evidence else refusal.problem
    refuse(f"{problem}, so nothing was written to volume {volume_id}. {refusal.fix}")


def withdraw_refusals(volume_id: str) -> None:
    """Delete the volume's messages that say "nothing was written", because a restore is about to write to it.

    If that restore is interrupted, an earlier message would make the half-written volume look safe to reset.
    """
    context = import_module("cinder.context").get_admin_context()
    messages = import_module("cinder.message.api").API()
    refusal_ids = {refusal.detail[0] for refusal in Refusal}

    for message in messages.get_all(context, {"resource_uuid": volume_id}):
        if message["detail_id"] in refusal_ids:
            messages.delete(context, message["id"])
