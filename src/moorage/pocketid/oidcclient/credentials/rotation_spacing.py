"""Whose turn it is to rotate, where an instance spaces its rotations.

Enters: a snapshot and the clients of its instance. Leaves: whether it lets another go first. Pure. Source: ADR 0023.
"""

from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime

from moorage.core import conditions
from moorage.core.cron import EPOCH, moment
from moorage.core.meta import JsonObject, is_terminating, key_of
from moorage.pocketid.oidcclient.state import ClientState
from moorage.pocketid.types.oidcclient import KIND

from .rotation import Rotate, Spacing, anchor_of, due
from .state import Mode, mode_of


def an_older_one_is_due(state: ClientState, clients: Sequence[JsonObject]) -> bool:
    """Whether another client of the instance could rotate now, and has gone longer without. Else the same ones would fill every short window."""
    own = next((_renewed(obj) for obj in clients if key_of(obj) == state.key), EPOCH)
    return any(
        _renewed(obj) < own and _is_due(obj, state) for obj in clients if obj["spec"].get("clientSecretRotation")
    )


def _renewed(obj: JsonObject) -> datetime:
    """When Pocket-ID made the newest secret of a client. Not its anchor: whoever may annotate a Secret could set that back and take every turn."""
    held = (obj.get("status") or {}).get("secrets")
    return moment(held[-1]["created"] if held else None) or EPOCH


def _is_due(obj: JsonObject, state: ClientState) -> bool:
    """Only a client that is Ready as it is declared now can be counted on to take its turn."""
    status, meta = obj["status"], obj["metadata"]
    if is_terminating(obj) or status.get("observedGeneration") != meta["generation"] or not conditions.is_ready(obj):
        return False
    try:
        client = KIND.parse(obj)
    except ValueError:  # its own pass tells
        return False
    anchor = anchor_of(client.status.last_rotated_at, meta["creationTimestamp"], state.now)
    verdict = due(state.now, anchor, client.spec.client_secret_rotation, state.settings.zone, Spacing())
    return mode_of(client) is Mode.OWN and isinstance(verdict, Rotate)
