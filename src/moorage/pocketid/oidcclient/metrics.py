"""Per-client metrics for secrets, rotation and groups."""

from datetime import datetime
from typing import Final, Literal

from moorage.core.cron import moment
from moorage.core.durations import parse_duration
from moorage.core.meta import Key
from moorage.pocketid import metrics as shared
from moorage.pocketid.metrics import PREFIX
from moorage.pocketid.types.oidcclient import KIND
from moorage.runtime.series import Labels, Series

from .credentials.rotation_schedule import Deferral, opening, past_time
from .credentials.secrets import Retired, Trigger
from .registration.authorization import adopts
from .state import ClientState

_CLIENT: Final = ("namespace", "name")
ROTATIONS: Final = Series(
    "counter",
    f"{PREFIX}oidcclient_secret_rotations",
    "Client secrets generated, by reason and result.",
    _CLIENT,
    ("result", "trigger"),
)
RETIRED: Final = Series(
    "counter", f"{PREFIX}oidcclient_secrets_retired", "Client secrets deleted, by reason.", _CLIENT, ("reason",)
)
DEFERRED: Final = Series(
    "counter",
    f"{PREFIX}oidcclient_rotation_deferred",
    "Reconciles that deferred a due rotation.",
    _CLIENT,
    ("reason",),
)
_GAUGES: Final = {
    name: Series("gauge", f"{PREFIX}oidcclient_{name}", doc, _CLIENT)
    for name, doc in {
        "secrets": "Client secrets that Pocket-ID holds, expired ones included.",
        "allowed_group_count": "Groups that may use the client.",
        "pkce_supported": "1 when the client was seen to use PKCE that is not required.",
        "rotation_enabled": "1 while the client secret is rotated on schedule.",
        "rotation_interval_seconds": "Time between rotations, for clients with an interval.",
        "last_rotation_timestamp_seconds": "When the client secret was last generated.",
        "next_rotation_timestamp_seconds": "When the next rotation is due, for clients with an interval.",
        "rotation_window_open": "1 while the rotation window is open.",
        "rotation_window_next_open_timestamp_seconds": "When the window opens next.",
        "rotation_window_next_close_timestamp_seconds": "When the window closes next.",
    }.items()
}
_TRIGGERS: Final = (Trigger.SCHEDULED, Trigger.MANUAL, Trigger.INITIAL, Trigger.DRIFT)


def rotated(key: Key, trigger: Trigger, result: Literal["success", "error"]) -> None:
    ROTATIONS.inc(key, result, trigger)


def retired(key: Key, reason: Retired) -> None:
    RETIRED.inc(key, reason)


def observe(state: ClientState, *, ready: bool) -> None:
    key = state.key
    shared.ready(KIND.kind, key, ready)
    if adopts(state):
        shared.record_operation(KIND.kind, "adopted")

    if key not in DEFERRED:  # only this function writes that series
        _begin(key)
    if state.secrets is not None and (waits := state.secrets.deferred):
        DEFERRED.inc(key, waits.reason)

    for name, value in _values(state).items():
        if value is None:
            _GAUGES[name].drop(key)
        else:
            _GAUGES[name].set(key, value)


def _begin(of: Labels) -> None:
    """Initialize the counters to zero."""
    for trigger in _TRIGGERS:
        for result in ("success", "error"):
            ROTATIONS.begin(of, result, trigger)
    for reason in Retired:
        RETIRED.begin(of, reason)
    for deferral in Deferral:
        DEFERRED.begin(of, deferral)


def _values(state: ClientState) -> dict[str, float | None]:
    """Return gauge values, with None for those that do not apply."""
    found = state.found
    secrets = state.secrets
    rotated_at = past_time(state.history.rotated_at, state.now)
    return {
        "secrets": len(secrets.server_secrets) if secrets is not None else None,
        "allowed_group_count": found.group_count if found is not None else None,
        "pkce_supported": float(found.pkce_supported) if found is not None else None,
        "last_rotation_timestamp_seconds": rotated_at.timestamp() if rotated_at else None,
        **_rotation(state, rotated_at),
    }


def _rotation(state: ClientState, rotated_at: datetime | None) -> dict[str, float | None]:
    rotation = state.client.spec.client_secret_rotation
    active = rotation is not None and rotation.enabled and state.client.spec.credentials.store_client_secret
    interval = _seconds(rotation.interval) if active and rotation is not None and rotation.interval else None
    anchor = rotated_at or moment(state.client.metadata.creation_timestamp)
    window = opening(state.now, rotation, state.settings.zone) if active else None
    return {
        "rotation_enabled": float(active),
        "rotation_interval_seconds": interval,
        "next_rotation_timestamp_seconds": anchor.timestamp() + interval if anchor and interval else None,
        "rotation_window_open": float(window.is_open) if window else None,
        "rotation_window_next_open_timestamp_seconds": window.opens.timestamp() if window else None,
        "rotation_window_next_close_timestamp_seconds": window.closes.timestamp() if window else None,
    }


def _seconds(text: str) -> float | None:
    try:
        return parse_duration(text)
    except ValueError:
        return None


def forget(key: Key) -> None:
    """Drop the series of a deleted resource."""
    shared.forget(KIND.kind, key)
    for series in (ROTATIONS, RETIRED, DEFERRED, *_GAUGES.values()):
        series.drop(key)
