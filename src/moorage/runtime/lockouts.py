"""Count the refused logins of each account, so that Moorage's own attempts do not lock it.

A refused credential waits for a delay that grows with the count. Any other credential is tried at once, because it may
be the repair. Each resource stores its refusals in `status.health.refusals`, so a restart causes no attempt.
"""

import asyncio
from collections.abc import Hashable
from dataclasses import dataclass, field, replace
from datetime import datetime
from weakref import WeakValueDictionary

from moorage.core.backoff import lockout_delay
from moorage.core.health import PROBE_AT, Check, Refusal, Result
from moorage.core.meta import JsonObject, annotations_of, status_of
from moorage.core.timestamps import format_timestamp


@dataclass(frozen=True, slots=True)
class Credential:
    """Something with which a resource logs in, or makes a service log in.

    Args:
        account: the server and the user.
        value: the password, or what stands for it. Resources with the same one share their attempts.
        revision: changes with `value`. It is stored, so it must reveal no secret.
        recorded: a refusal that another status field has kept.
    """

    account: Hashable
    value: Hashable = field(repr=False)
    revision: str
    recorded: Refusal | None = None


@dataclass
class _Account:
    lock: asyncio.Lock = field(default_factory=asyncio.Lock)
    histories: WeakValueDictionary[Hashable, _History] = field(default_factory=WeakValueDictionary)


@dataclass
class _History:
    """The attempts with one credential. They are forgotten once no resource uses it."""

    account: _Account
    refusal: Refusal | None = None
    was_accepted: bool = False


class Attempts:
    """One resource's view of the attempts with a credential."""

    def __init__(self, history: _History, revision: str, request: str) -> None:
        self.lock = history.account.lock
        self._history = history
        self._revision = revision
        self._request = request

    @property
    def refusal(self) -> Refusal | None:
        return self._history.refusal

    def backoff(self, now: datetime) -> Refusal | None:
        """Return the refusal because of which the credential must not be sent now."""
        refusal = self.refusal
        if refusal is None or now >= refusal.retry_at:
            return None

        is_requested = bool(self._request) and self._request not in refusal.requests
        return None if is_requested else refusal

    def next_retry(self, now: datetime) -> datetime:
        """Return the end of the backoff that one more refusal would start."""
        histories = self._history.account.histories.values()
        return now + lockout_delay(1 + sum(item.refusal.count for item in histories if item.refusal))

    def refused(self, cause: Check, now: datetime) -> None:
        before = self.refusal or Refusal(cause, 0, now, frozenset())
        requests = before.requests | {self._request}
        self._history.refusal = Refusal(cause, before.count + 1, self.next_retry(now), requests)

    def adopt(self, refusal: Refusal) -> None:
        """Count a refusal that another status field keeps."""
        self._history.refusal = refusal

    def accepted(self) -> None:
        self._history.refusal = None
        self._history.was_accepted = True

    def end_backoff(self, now: datetime) -> None:
        if self.refusal:
            self._history.refusal = replace(self.refusal, retry_at=now)

    def to_wire(self, name: str) -> JsonObject | None:
        refusal = self.refusal
        if refusal is None:
            return None

        cause = refusal.cause
        wire = {
            "name": name,
            "revision": self._revision,
            "count": refusal.count,
            "retryAt": format_timestamp(refusal.retry_at),
            "probeAt": self._request if self._request in refusal.requests else "",
            "reason": cause.reason,
            "message": cause.message,
            "target": cause.target,
            "nextCommand": cause.next_command,
        }
        return {key: value for key, value in wire.items() if value}


class Lockouts:
    """The accounts of all resources. A resource names each of its uses of a credential."""

    def __init__(self) -> None:
        self._accounts: WeakValueDictionary[Hashable, _Account] = WeakValueDictionary()
        self._uses: dict[Hashable, dict[str, Attempts | None]] = {}

    def attempts(self, subject: Hashable, obj: JsonObject | None, name: str, credential: Credential) -> Attempts:
        account = self._accounts.setdefault(credential.account, _Account())
        history = account.histories.setdefault(credential.value, _History(account))
        uses = self._uses.setdefault(subject, {})

        is_first_use = name not in uses
        if is_first_use and not history.was_accepted:
            history.refusal = _merged(history.refusal, _restored(obj, name, credential.revision) or credential.recorded)

        request = annotations_of(obj).get(PROBE_AT, "") if obj else ""
        attempts = uses[name] = Attempts(history, credential.revision, request)
        return attempts

    def current(self, subject: Hashable, name: str) -> Attempts | None:
        return self._uses.get(subject, {}).get(name)

    def forget(self, subject: Hashable, name: str = "") -> None:
        if not name:
            self._uses.pop(subject, None)
        elif self.current(subject, name):
            self._uses[subject][name] = None

    def to_store(self, subject: Hashable, obj: JsonObject, now: datetime) -> list[JsonObject]:
        """Build `status.health.refusals`. An entry that this process has not needed yet stays during its backoff."""
        uses = self._uses.get(subject, {})
        entries = [item for item in _stored(obj) if item["name"] not in uses and now < _retry_at(item)]
        entries += filter(None, (attempts.to_wire(name) for name, attempts in uses.items() if attempts))
        return sorted(entries, key=lambda item: item["name"])


def _merged(known: Refusal | None, stored: Refusal | None) -> Refusal | None:
    if known is None or stored is None:
        return known or stored
    return replace(known, requests=known.requests | stored.requests)


def _restored(obj: JsonObject | None, name: str, revision: str) -> Refusal | None:
    item = next((item for item in _stored(obj) if (item["name"], item["revision"]) == (name, revision)), None)
    if item is None:
        return None

    texts = (item.get(key, "") for key in ("message", "target", "nextCommand"))
    cause = replace(Check(name, Result.FAILED, item["reason"], *texts), may_lock=True)
    return Refusal(cause, item["count"], _retry_at(item), frozenset({item.get("probeAt", "")}))


def _stored(obj: JsonObject | None) -> list[JsonObject]:
    health = status_of(obj or {}).get("health") or {}
    return health.get("refusals") or []


def _retry_at(item: JsonObject) -> datetime:
    return datetime.fromisoformat(item["retryAt"])
