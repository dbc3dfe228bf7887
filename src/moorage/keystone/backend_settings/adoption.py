"""Read what a backend's manifest and status say about taking objects over and handing them back."""

from moorage.core.reclaim import names_owner
from moorage.keystone.types.backend import ADOPT, ADOPT_CONFIG, KeystoneIdentityBackend, OnDelete


def may_adopt(backend: KeystoneIdentityBackend) -> bool:
    """Whether the backend is annotated to take over objects that no backend owns."""
    return (backend.metadata.annotations or {}).get(ADOPT_CONFIG if backend.spec.type == "LDAP" else ADOPT) == "true"


def reclaims(backend: KeystoneIdentityBackend, uid: str) -> bool:
    """Whether the backend's reclaim annotation names `uid`.

    A backend must not take objects only to delete them. One whose restored status lists them continues its deletion.
    """
    has_record = backend.status.applied is not None or backend.status.accepted is not None
    is_active = has_record or not backend.metadata.deletion_timestamp
    return is_active and names_owner(backend.metadata.annotations or {}, uid)


def on_delete(backend: KeystoneIdentityBackend) -> OnDelete:
    spec = backend.spec
    if not spec.keystone_ref.is_external:
        return "Delete"

    deletes_domain = spec.domain.is_deleted_with_backend
    return spec.on_delete or ("Release" if backend.status.adoption and not deletes_domain else "Delete")


def deletes_users(backend: KeystoneIdentityBackend) -> bool:
    """Whether deleting an OIDC or SAML backend deletes its provider and users. Only a stated `Delete` does."""
    return "Delete" in (backend.spec.domain.deletion_policy, backend.spec.on_delete)


def is_released(backend: KeystoneIdentityBackend) -> bool:
    """Whether the backend is being deleted, and its logins are to keep working."""
    return bool(backend.metadata.deletion_timestamp) and on_delete(backend) != "Delete"
