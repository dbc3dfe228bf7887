"""Derive the state of a client's secrets from the observed objects (ADR 0020)."""

from collections.abc import Iterable
from dataclasses import replace
from datetime import datetime

from moorage.core.secret import SecretText
from moorage.pocketid.oidcclient.registration.desired import has_ownership_marker, own_id
from moorage.pocketid.oidcclient.state import ClientState
from moorage.pocketid.rest.models import Client
from moorage.pocketid.types.client_status import ClientSecretMark

from . import regeneration
from .fingerprint import SecretFingerprint
from .render import History, stored
from .rotation_schedule import ZERO, Verdict, anchor_of, due, spacing_of, span_of
from .secrets import fits_prefix, has_prefix_of, is_active, newest, present
from .state import Mode, Secrets, mode_of, stores


def with_secrets(state: ClientState, client: Client, server_now: datetime) -> ClientState:
    """Compare three sources: the credentials Secret, the secrets on the server, and `status.clientSecret`."""
    resource = state.client
    declared = state.declared
    mode = mode_of(state.client)
    found = stored(resource, state.credentials.live, state.credentials.former)

    # A value that the server does not know belongs to another client if this one is new or has moved.
    unrecognized = found.value is not None and not present(found.value, client.secrets, server_now)
    pending = _is_pending(state, client, settled=found.value is not None and not unrecognized)
    of_other_client = unrecognized and mode is not Mode.DECLARED and (pending or bool(state.registrations))
    value = None if of_other_client else found.value
    foreign = found.value if of_other_client and not state.moved else None

    # The credentials Secret has one fingerprint, and the status another.
    recorded = resource.status.client_secret or ClientSecretMark(id="")
    in_status = SecretFingerprint(recorded.id, recorded.digest or "")
    fingerprints = (found.history.fingerprint, in_status)

    revision = declared.version if declared is not None else ""
    recorded_revision = recorded.source or resource.status.client_secret_source_version
    value_matches = _value_matches(value, recorded.id, fingerprints, client)
    verified = _is_verified(recorded, mode, revision, value_matches=value_matches)
    overwritten = mode is Mode.INITIAL_ONLY and foreign is not None and in_status.matches(foreign)

    secrets = Secrets(
        mode=mode,
        server_secrets=client.secrets,
        server_now=server_now,
        stored=value,
        stores_value=stores(resource),
        stored_value_edited=mode is Mode.MANAGED and _was_edited(value, fingerprints, client, server_now),
        overwritten_by_move=overwritten,
        recorded_id=recorded.id,
        verified_id=recorded.id if verified else "",
        declared=declared.value if declared is not None and not declared.fault else None,
        declared_revision_changed=revision not in (recorded_revision, state.pushed_version),
        is_repeated_push=_is_repeated_push(state, recorded, found.value, client),
        first_pushed_id=recorded.first or "",
        initial_secret_pending=pending,
        regeneration_requested=regeneration.is_open(state.annotations, found.history),
        rotation=rotation_of(state, found.history, state.instance.last_rotated if state.instance else None),
        overlap=ZERO if pending or state.created else span_of(resource.spec.client_secret_overlap),
    )
    return replace(state, secrets=secrets, history=found.history)


def rotation_of(state: ClientState, history: History, last: str | None, *, older_is_due: bool = False) -> Verdict:
    """Evaluate the schedule. `last` is the latest scheduled rotation of any client on the instance."""
    anchor = anchor_of(history.rotated_at, state.client.metadata.creation_timestamp or "", state.now)
    spacing = spacing_of(last, state.instance.min_spacing if state.instance else None, state.now)
    if older_is_due:
        spacing = replace(spacing, older_is_due=True)
    return due(state.now, anchor, state.client.spec.client_secret_rotation, state.settings.zone, spacing)


def _is_pending(state: ClientState, client: Client, *, settled: bool) -> bool:
    """Whether the operator created the client and has not stored its first secret yet.

    Args:
        settled: the stored value may belong to this client. During a move, that is the only evidence.
    """
    if state.client.status.initial_secret_pending:
        return True
    new = state.known_id is None and client.id == own_id(state) and not (state.moving and settled)
    has_marker = has_ownership_marker(state, client) and not settled
    return (state.created or new or has_marker) and mode_of(state.client) in (Mode.INITIAL_ONLY, Mode.MANAGED)


def _is_repeated_push(state: ClientState, mark: ClientSecretMark, value: SecretText | None, client: Client) -> bool:
    """Whether the last pushed secret provably has the declared value.

    Either this process pushed it, or its revision is recorded and the stored value matches. A crash between the Secret
    and status writes leaves a newer secret, which voids the second proof.
    """
    declared = state.declared.value if state.declared is not None else None
    if declared is None or mark.source is None:
        return False
    if state.last_pushed == str(SecretFingerprint.of(mark.id, declared)):
        return True
    recorded = mark.source == state.client.status.client_secret_source_version
    last = newest(client.secrets, mark.id)
    return recorded and value == declared and last is not None and fits_prefix(declared, last)


def _was_edited(
    value: SecretText | None, fingerprints: Iterable[SecretFingerprint], client: Client, server_now: datetime
) -> bool:
    """Whether the stored value differs from the active secret that a fingerprint identifies.

    A value with another secret's prefix is the user's choice, unless the identified secret is newer and shares that
    prefix. Both fingerprints are checked, because a user who edits the Secret cannot edit the status.
    """
    if value is None:
        return False
    active = {row.id: row for row in client.secrets if is_active(row, server_now)}
    same_prefix = [row for row in active.values() if has_prefix_of(value, row)]

    def replaces(id: str) -> bool:
        others = [row for row in same_prefix if row.id != id]
        return not others or (
            active[id] in same_prefix and all(row.created_at < active[id].created_at for row in others)
        )

    return any(
        item.has_digest and item.secret_id in active and not item.matches(value) and replaces(item.secret_id)
        for item in fingerprints
    )


def _is_verified(recorded: ClientSecretMark, mode: Mode, version: str, *, value_matches: bool) -> bool:
    """Whether the secret recorded in the status holds the valid value.

    A formerly declared value stays valid until it is replaced.
    """
    if mode is Mode.DECLARED:
        return recorded.source == version
    return mode in (Mode.MANAGED, Mode.INITIAL_ONLY) and recorded.source is not None and value_matches


def _value_matches(
    value: SecretText | None, id: str, fingerprints: Iterable[SecretFingerprint], client: Client
) -> bool:
    """Match the stored value to a secret by digest, or by prefix if no digest was recorded."""
    if value is None:
        return False

    proofs = [item for item in fingerprints if item.secret_id == id and item.has_digest]
    if proofs:
        return all(item.matches(value) for item in proofs)
    return any(row.id == id and has_prefix_of(value, row) for row in client.secrets)
