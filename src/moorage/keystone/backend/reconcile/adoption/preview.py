"""Describe what deleting a backend does in Keystone, from its spec and status."""

from collections.abc import Iterator

from pydantic import ValidationError

from moorage.core.meta import JsonObject
from moorage.keystone.backend_settings.adoption import deletes_users, on_delete
from moorage.keystone.backend_settings.federation.desired import applied_of
from moorage.keystone.types.backend import CHANGE_HELD_BACK, KIND, KeystoneIdentityBackend


def deletion_effects(obj: JsonObject) -> Iterator[str]:
    try:
        backend = KIND.parse(obj)
    except ValidationError:
        yield "waits until the backend's invalid fields are corrected"
        return

    reasons = {item.reason for item in backend.status.conditions}
    if "OwnedByAnotherBackend" in reasons:
        yield "keeps everything in Keystone, because another backend owns it"
        return

    yield from _settings(backend)

    grants = sum(len(group.grants) + len(group.extra_grants or ()) for group in applied_of(backend).groups)
    if backend.spec.ldap and grants:
        verb = "keeps" if on_delete(backend) == "Release" else "revokes"
        yield f"{verb} the role assignments that it made for directory groups ({grants})"

    yield _domain(backend)


def declared_deletion_effects(manifest: JsonObject) -> list[str]:
    """Describe what deleting a backend would do, from its manifest alone.

    Without a status, only the effect on the domain is known.
    """
    try:
        return [_domain(KIND.parse(manifest))]
    except ValidationError:
        return []


def _domain(backend: KeystoneIdentityBackend) -> str:
    domain = backend.spec.domain
    reasons = {item.reason for item in backend.status.conditions}
    is_shared = any(item.other_protocols for item in applied_of(backend).identity_providers)
    is_refused = not reasons.isdisjoint({"DomainAlreadyExists", CHANGE_HELD_BACK})
    is_foreign = domain.mode == "Adopt" or (is_refused and not backend.status.domain_id)
    deletes = domain.deletion_policy == "Delete" and on_delete(backend) == "Delete" and not (is_shared or is_foreign)
    return f'{"deletes" if deletes else "keeps"} domain "{domain.name}", with its projects and role assignments'


def _settings(backend: KeystoneIdentityBackend) -> Iterator[str]:
    status = backend.status
    providers = applied_of(backend).identity_providers
    has_config = bool(status.domain_config and status.domain_config.domain_id)
    what = "LDAP configuration" if backend.spec.ldap else "identity provider"
    action = on_delete(backend)

    if not providers and not has_config:
        if not backend.spec.ldap:
            yield "keeps any identity provider that the cloud has, because this backend owns none"
        elif backend.spec.keystone_ref.is_external:
            yield "keeps any LDAP configuration or domain file that the cloud has, so its users can still log in"
    elif action == "Release":
        yield f"keeps its {what} with the settings in effect, so its users can still log in (see spec.onDelete)"
    elif action == "Restore" and status.adoption and status.adoption.original:
        yield f"restores its {what} to the settings saved at adoption, which undoes every later edit of them"
    elif action == "Restore":
        yield "waits until spec.onDelete is Release or Delete, because no original settings were saved"
    elif has_config:
        yield "deletes its LDAP configuration from Keystone's database, which stops its users' logins"
    elif not deletes_users(backend):
        yield "stops its logins and locks its users, and keeps their accounts for the backend's return"
    elif others := [id for item in providers for id in item.other_protocols or ()]:
        yield "deletes its protocol, with the users who have logged in through it"
        yield f"keeps its identity provider, with the undeclared protocols: {', '.join(others)}"
    else:
        yield "deletes its identity provider, with the users who have logged in through it"
