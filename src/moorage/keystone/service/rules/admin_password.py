"""Rotate the administrator's password.

A password Secret that External Secrets Operator manages would be overwritten from the store. So its new password is
pushed to the store, and comes back from there. Any other Secret is changed in place. Bootstrap then sets the password.
"""

from datetime import timedelta
from typing import Final

from moorage.core import cron
from moorage.core.conditions import find
from moorage.core.meta import JsonObject, annotations_of, key_of, owners_of
from moorage.core.outcome import Stalled, Waiting
from moorage.core.secret_data import secret_bytes
from moorage.core.timestamps import format_timestamp
from moorage.keystone.service.keys.repository import version_of
from moorage.keystone.service.plan import Plan, RotatePassword
from moorage.keystone.service.state import KeystoneState
from moorage.keystone.types.service import Keystone
from moorage.openstack.external.feature import POLL, Feature
from moorage.openstack.external.kinds import PUSH_SECRET
from moorage.openstack.external.secret_store import push_secret
from moorage.openstack.kinds import SECRET
from moorage.openstack.types import SecretStoreRef
from moorage.runtime.children import Remove
from moorage.runtime.pipeline import NOT_APPLICABLE, Satisfied

NEXT_PASSWORD: Final = "-admin-password-next"  # noqa: S105 - a name suffix
ROTATED_AT: Final = "cobaltcore.c5c3.io/rotation-completed-at"
_DEFAULT_STORE: Final = SecretStoreRef(name="openbao-cluster-store")
_CONDITION: Final = "PasswordRotationReady"
_REFRESH_LIMIT: Final = timedelta(hours=2)
"""An ExternalSecret refreshes once per hour by default. That wait is no fault, so Keystone stays Ready meanwhile."""


def password_push_feature(keystone: Keystone, admin: JsonObject | None, staged: JsonObject | None) -> Feature:
    """Build the feature that pushes a rotated admin password to the secret store.

    It pushes only once there is a new password, because an empty one would replace the stored one.
    """
    name = keystone.metadata.name
    path = "spec.passwordRotation"
    if not _enabled(keystone) or not _is_synced(admin):
        return Feature(_CONDITION, path, unwanted=((PUSH_SECRET, f"{name}-admin-password-backup"),))
    if staged is None or not (staged.get("data") or {}).get("password"):
        return Feature(_CONDITION, path)

    remote = {"remoteKey": _remote_key(keystone), "property": "password"}
    store = keystone.spec.secret_store_ref or _DEFAULT_STORE
    match = {"secretKey": "password", "remoteRef": remote}
    need = push_secret(
        keystone.instance, "admin-password-backup", store, name + NEXT_PASSWORD, match, version_of(staged)
    )
    return Feature(_CONDITION, path, (need,))


def password_rotation(state: KeystoneState) -> Satisfied | Plan | Stalled:
    """Rotate when the schedule is due. The first period starts when rotation is enabled."""
    settings = state.keystone.spec.password_rotation
    admin = state.inputs.admin
    staged = state.child(SECRET, state.name + NEXT_PASSWORD)

    if settings is None or not settings.enabled:
        stale = staged is not None and state.owns(staged) and "PasswordRotation" not in state.done
        return Plan("PasswordRotation", (Remove(SECRET, staged),)) if staged and stale else NOT_APPLICABLE

    target = staged if _is_synced(admin) else admin
    if admin is None:
        return Stalled("PasswordNotRotatable", "the Secret in spec.bootstrap.adminPasswordSecretRef does not exist")
    if target is not None and (target.get("immutable") or (target is staged and not state.owns(target))):
        return Stalled(
            "PasswordNotRotatable", f'Secret "{target["metadata"]["name"]}" is immutable or belongs to another object'
        )
    if settings.suspend:
        return Satisfied("PasswordRotationConfigured", "rotation is suspended")

    condition = find(state.stored, _CONDITION)
    enabled_at = condition.last_transition_time if condition and condition.reason != "RotationDisabled" else None
    rotated_at = ((target or {}).get("metadata", {}).get("annotations") or {}).get(ROTATED_AT)
    since = state.now if "PasswordRotation" in state.done else cron.moment(rotated_at) or cron.moment(enabled_at)
    due = cron.read(settings.schedule).next(since or state.now)

    bootstrap = find(state.stored, "BootstrapReady")
    if due <= state.now and bootstrap is not None and bootstrap.is_true:
        return Plan("PasswordRotation", (RotatePassword(target, settings.password_length),))
    return Satisfied("PasswordRotationConfigured", f"next rotation {format_timestamp(due)}")


def password_returned(state: KeystoneState) -> Satisfied | Waiting:
    """Report a pushed password that has not come back from the store, because the old one is still valid."""
    admin = state.inputs.admin
    staged = state.child(SECRET, state.name + NEXT_PASSWORD)
    if admin is None or staged is None or not _enabled(state.keystone) or not _is_synced(admin):
        return NOT_APPLICABLE

    pushed = secret_bytes(staged, "password")
    if not pushed or pushed == secret_bytes(admin, "password").rstrip(b"\r\n"):
        return NOT_APPLICABLE

    message = f'the old password is still valid, because Secret "{key_of(admin).name}" does not have the new one'
    rotated_at = cron.moment(annotations_of(staged).get(ROTATED_AT))
    if rotated_at is not None and state.now < rotated_at + _REFRESH_LIMIT:
        return Satisfied("PasswordRotationPending", f"{message} until its ExternalSecret refreshes")

    fix = f'check that its ExternalSecret refreshes, and reads the property "password" of {_remote_key(state.keystone)}'
    return Waiting("PasswordNotRotated", f"{message}; {fix}", after=POLL)


def _remote_key(keystone: Keystone) -> str:
    return f"bootstrap/{keystone.key}/admin"


def _enabled(keystone: Keystone) -> bool:
    return keystone.spec.password_rotation is not None and keystone.spec.password_rotation.enabled


def _is_synced(secret: JsonObject | None) -> bool:
    """Whether an ExternalSecret writes this Secret. It is not the owner under every creationPolicy."""
    if secret is None:
        return False
    marks = {**(secret["metadata"].get("labels") or {}), **annotations_of(secret)}
    owned = any(owner["kind"] == "ExternalSecret" for owner in owners_of(secret))
    return owned or any(name.startswith("reconcile.external-secrets.io/") for name in marks)
