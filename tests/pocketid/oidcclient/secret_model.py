"""A small model of Pocket-ID's client secrets and the credentials Secret, for simulating a crash after any write.

The model knows every value, so tests can check whether the stored secret authenticates.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime, timedelta

from moorage.core.secret import SecretText
from moorage.pocketid.oidcclient.credentials.secrets import (
    Blocked,
    Delete,
    Discard,
    Generate,
    NewSecret,
    Push,
    Store,
    Trigger,
    newest,
)
from moorage.pocketid.oidcclient.credentials.state import Mode, Secrets
from moorage.pocketid.oidcclient.credentials.steps import step
from moorage.pocketid.rest.models import ClientSecret, CreatedSecret

NOW = datetime(2026, 3, 1, 12, tzinfo=UTC)
CAP = 20


class Crashed(Exception):
    """The operator died."""


def row(id_: str, prefix: str, age: float = 60, *, expired: bool = False) -> ClientSecret:
    """Build a secret as the server lists it, created `age` minutes ago."""
    expires = NOW - timedelta(minutes=1) if expired else None
    return ClientSecret(id_, prefix, NOW - timedelta(minutes=age), expires, not expired)


@dataclass
class SecretModel:
    """The server's secrets, the credentials Secret and the status.

    `values` holds the value of each row. `recorded_id` and `first_id` are the secret IDs recorded in the status. `pushed_id` is
    the last pushed ID, which only the process that pushed it knows.
    """

    rows: list[ClientSecret] = field(default_factory=list)
    values: dict[str, str] = field(default_factory=dict)
    stored: str | None = None
    pending: bool = False
    regeneration_requested: bool = False
    recorded: bool = True
    recorded_id: str = ""
    first_id: str = ""
    pushed_id: str = ""
    next_values: Iterator[str] = field(default_factory=lambda: (f"{n:04d}-generated-value" for n in range(5000, 9999)))
    now: datetime = NOW
    writes: int = 0
    last_write: int | None = None
    deleted: list[list[str]] = field(default_factory=list)
    trace: list[str] = field(default_factory=list)

    def add_existing(self, value: str, *, prefixless: bool = False, age: float = 60, expired: bool = False) -> str:
        """Add an existing secret and return its ID."""
        id_ = f"s{len(self.values)}"
        self.rows.append(row(id_, "" if prefixless else value[:4], age, expired=expired))
        self.values[id_] = value
        return id_

    def authenticates(self, value: str | None) -> bool:
        return any(self.values[item.id] == value and item.is_active for item in self.rows)

    def create(self, value: str) -> CreatedSecret:
        """Create a secret, as the server does."""
        assert len(self.rows) < CAP, "the server refuses the 21st secret"
        id_ = f"s{len(self.values)}"
        created = ClientSecret(id_, value[:4], self.now, None, True)
        self.rows.append(created)
        self.values[id_] = value
        return CreatedSecret(created, SecretText(value))

    def delete(self, id_: str) -> None:
        self.rows = [item for item in self.rows if item.id != id_]

    def record_write(self, what: str) -> None:
        """Record a committed write, and crash if it is the last one allowed."""
        self.trace.append(what)
        self.writes += 1
        if self.last_write is not None and self.writes >= self.last_write:
            raise Crashed


def run(model: SecretModel, base: Secrets, crash_after: int | None = None) -> Blocked | None:
    """Simulate one reconcile. Raises Crashed after `crash_after` writes."""
    model.writes, model.last_write = 0, crash_after
    secrets = replace(
        base,
        server_secrets=tuple(model.rows),
        server_now=model.now,
        stored=SecretText(model.stored) if model.stored else None,
        regeneration_requested=model.regeneration_requested,
        initial_secret_pending=model.pending,
        declared_revision_changed=base.mode is Mode.DECLARED and not model.recorded,
        recorded_id=model.recorded_id,
        is_repeated_push=base.declared is not None and _is_repeated_push(model, base, base.declared.reveal()),
        first_pushed_id=model.first_id,
        verified_id=model.recorded_id if base.declared is not None and model.recorded else "",
    )
    for _ in range(60):
        plan = step(secrets)
        if plan is None or isinstance(plan, Blocked):
            break
        secrets = _apply(model, secrets, plan)
    else:
        raise AssertionError("the steps do not end")
    if model.pending and model.stored:
        model.pending = False
        model.record_write("status: nothing pending")
    if model.regeneration_requested:
        model.regeneration_requested = False
        model.record_write("annotation removed")
    if plan is None:
        _record(model, secrets)
    return plan


def _is_repeated_push(model: SecretModel, base: Secrets, declared: str) -> bool:
    """Return whether this process or the recorded state shows that the declared value was already pushed."""
    if model.pushed_id and model.pushed_id == model.recorded_id:
        return model.values[model.recorded_id] == declared
    last = newest(model.rows, model.recorded_id)
    return base.stores_value and model.stored == declared and last is not None and last.prefix in ("", declared[:4])


def _record(model: SecretModel, secrets: Secrets) -> None:
    """Write the declared secret's revision and ID to the status."""
    if secrets.new_secret is not None and secrets.mode is Mode.DECLARED:
        model.first_id = secrets.first_pushed.id if secrets.first_pushed is not None else ""
    pushed = (
        secrets.created.id
        if secrets.created is not None and secrets.created.trigger is Trigger.DECLARED
        else model.recorded_id
    )
    if not model.recorded or pushed != model.recorded_id:
        model.recorded, model.recorded_id = True, pushed
        model.record_write("status: version")


def _apply(model: SecretModel, secrets: Secrets, plan: object) -> Secrets:
    match plan:
        case Generate(why):
            created = model.create(next(model.next_values))
            model.record_write(f"mint {why}")
            return secrets.with_created(NewSecret(created, why))
        case Push(value):
            created = model.create(value.reveal())
            model.pushed_id = created.secret.id
            model.record_write("push")
            return secrets.with_created(NewSecret(created, Trigger.DECLARED))
        case Discard(id_):
            model.delete(id_)
            model.record_write("discard")
            return secrets.without([id_])
        case Delete(ids, reason):
            model.deleted.append(list(ids))
            for id_ in ids:
                _assert_safe_to_delete(model, id_)
                model.delete(id_)
                model.record_write(f"delete {reason}")
            return secrets.without(ids)
        case Store(value):
            model.stored = value.reveal()
            model.record_write("store")
            return replace(secrets, stored=secrets.value_to_store, stored_value_edited=False)
    raise AssertionError(plan)


def _assert_safe_to_delete(model: SecretModel, id_: str) -> None:
    """Assert that this is not the only secret with the stored value."""
    holders = [item.id for item in model.rows if item.is_active and model.values[item.id] == model.stored]
    assert holders != [id_], "the only secret that holds the stored value is deleted"
