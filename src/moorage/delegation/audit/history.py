"""Collect the audited changes that a backup may lack. The times and the order of the events do not matter."""

from collections import Counter, defaultdict
from collections.abc import Iterable
from dataclasses import dataclass, field
from datetime import datetime
from typing import NamedTuple

from moorage.core.meta import JsonObject
from moorage.delegation.migrations import read_client
from moorage.delegation.tokens.chain_revocations import ChainRevocation

from .checkpoint import ChangeId, Checkpoint
from .client_history import ClientChange
from .reader import details


class Creation(NamedTuple):
    """A new grant or EC2 credential. `grantee` is a client's ID or name, a user's ID, or a workload's name."""

    grant_id: str
    user_id: str
    project_id: str
    grantee: str


@dataclass(slots=True)
class History:
    reaches_backup: bool = False
    """Whether the log starts before the backup."""
    last_event: datetime | None = None
    deleted_grants: set[str] = field(default_factory=set)
    disabled_grants: dict[str, str] = field(default_factory=dict)
    deleted_credentials: set[str] = field(default_factory=set)
    revoked_chains: set[ChainRevocation] = field(default_factory=set)
    revoked_jtis: dict[str, set[str]] = field(default_factory=lambda: defaultdict(set))
    """By domain ID."""
    clients: dict[str, list[ClientChange]] = field(default_factory=dict)
    created_grants: dict[str, Creation] = field(default_factory=dict)
    created_credentials: dict[str, Creation] = field(default_factory=dict)
    """By access key."""
    later_changes: set[ChangeId] = field(default_factory=set)
    """The changes in the log that the backup lacks."""

    def count_missing(self, known: Checkpoint, backup: Checkpoint) -> int:
        """Count the changes that are neither in the backup nor in the log. `known` includes those that are."""
        logged = Counter(change.writer for change in self.later_changes if change.number)
        return sum(last - backup.writers.get(writer, 0) - logged[writer] for writer, last in known.writers.items())


def read_history(events: Iterable[JsonObject], backup_time: datetime, backup: Checkpoint | None = None) -> History:
    history = History()
    backup = backup or Checkpoint()
    client_requests = defaultdict(list)
    failed_creations = set()

    for event in events:
        name = event["name"]
        target = event["target"]["id"]
        time = datetime.fromisoformat(event["eventTime"])
        change = ChangeId.parse(event["change"]) if "change" in event else None
        in_backup = backup.includes(change) if change else None

        history.reaches_backup |= bool(in_backup) or time <= backup_time
        history.last_event = max(time, history.last_event or time)
        if change and not in_backup:
            history.later_changes.add(change)

        if name.startswith("oauth2_client.") and "new" in details(event):
            request = (event["observer"]["id"], event["correlation_id"], change)
            client_requests[target, request].append(_client_change(event, in_backup))
        elif event["outcome"] == "failure":
            if name == "service_grant.create":
                failed_creations.add(target)
        elif name == "service_grant.create" and not in_backup:
            history.created_grants[target] = _creation(details(event))
        elif name == "ec2_credential.create" and not in_backup:
            history.created_credentials[target] = _creation(details(event))
        elif name == "store.restore":  # a backup of the restored store covers these changes, but lacks the grants
            history.created_grants |= {lost["grant_id"]: Creation(**lost) for lost in details(event)["lost_grants"]}
        else:
            _add_revocation(history, name, target, details(event))

    for grant_id in failed_creations:
        history.created_grants.pop(grant_id, None)
    for (client_id, _), attempts in client_requests.items():
        # A request has a pending event for each attempt, and its outcome repeats the attempt that counted.
        finished = [attempt for attempt in attempts if attempt.outcome != "pending"]
        history.clients.setdefault(client_id, []).extend(finished or attempts)
    return history


def _add_revocation(history: History, name: str, target: str, content: JsonObject) -> None:
    """Add an event to the history if it is a revocation.

    Revocations are final and their IDs are never reused, so each one in the log counts as soon as it is pending.
    """
    if name == "service_grant.revoke":
        history.deleted_grants.add(target)
    elif name == "service_grant.disable":
        history.disabled_grants.setdefault(target, content["disabled_reason"])
    elif name == "on_behalf_of.revoke":
        history.revoked_chains.add(ChainRevocation(**content["revocation"]))
    elif name == "ec2_credential.delete":
        history.deleted_credentials.add(target)
    elif name == "signing_key.confirm_emergency":
        history.revoked_jtis[target].update(content["revoked_jtis"])


def _client_change(event: JsonObject, in_backup: bool | None) -> ClientChange:
    content = details(event)
    old = read_client(content["old"]) if content["old"] else None
    return ClientChange(old, read_client(content["new"]), event["outcome"], in_backup)


def _creation(content: JsonObject) -> Creation:
    actor = content["actor"]
    grantee = actor["client_id"] or actor["user_id"] or f"workload {actor['workload'].partition('/')[2]}"
    return Creation(content["grant_id"], content["grantor_user_id"], content["delegated_project_id"], grantee)
