"""Find the edits of a backend that give users or groups new IDs, or that may strand their data.

Keystone derives a directory entry's ID from its domain and ID attribute. It finds a federated user by identity
provider, protocol and the ID that the mapping yields, which defaults to the name.
"""

import re
from collections.abc import Callable, Iterator, Sequence
from string import Formatter
from typing import Final

from pydantic import BaseModel

from moorage.core.edits import Edit
from moorage.core.meta import JsonObject
from moorage.core.urls import without_user
from moorage.keystone.backend_settings.federation.sidecar import federated, provider_name
from moorage.keystone.backend_settings.ldap.trust import PLAIN_TEXT_LINE, USE_TLS, uses_start_tls, uses_tls
from moorage.keystone.mapping.rules import keystone_rules, value_entries
from moorage.keystone.types.backend import KeystoneIdentityBackend, Ldap, LdapGroups, LdapUsers, Spec
from moorage.keystone.types.federation import Saml
from moorage.schema.review import Remark

_DEFAULT_ID_ATTRIBUTE: Final = "cn"
_PLAIN_NAME: Final = re.compile(r"\w+", re.ASCII)
_SUBJECT: Final = re.compile(r"\{(HTTP_OIDC_SUB|OIDC-sub)\}")
_NEW_USER_IDS: Final = "users get new IDs and lose their role assignments, credentials and resources"
_NEW_GROUP_IDS: Final = "groups get new IDs and lose their role assignments"


def id_sources(spec: Spec) -> tuple[str, ...]:
    """Describe the optional sources of IDs: a directory's group attribute, or each mapping rule's user, in order."""
    if spec.ldap is not None:
        return (id_attribute(spec.ldap.groups),) if spec.ldap.groups else ()
    found = (id_source(rule, lambda key: resolve_alias(key, spec.saml)) for rule in keystone_rules(spec.mappings))
    return tuple(filter(None, found))


def mapped_user(rule: JsonObject) -> JsonObject:
    """Return the first user that a rule maps, or an empty dict. Keystone ignores all others."""
    return next((local["user"] for local in rule.get("local") or () if local.get("user")), {})


def id_source(rule: JsonObject, claim_name: Callable[[str], str] = str) -> str:
    """Return "" if the rule yields no user, as with a placeholder that is out of range."""
    user = mapped_user(rule)
    template = user.get("id") or user.get("name") or ""
    claims = [claim_name(item["type"]) for item in value_entries(rule)]
    if user.get("type") == "local":
        domain = user.get("domain") or {}
        by_name = f"local user {user.get('name')} of domain {domain.get('id') or domain.get('name')}"
        template = f"local user ID {user['id']}" if user.get("id") else by_name
    try:
        parts = Formatter().parse(template)
        return "".join(text + ("" if index is None else f"{{{claims[int(index)]}}}") for text, index, _, _ in parts)
    except IndexError, ValueError:
        return ""


def resolve_alias(key: str, saml: Saml | None) -> str:
    """Resolve a SAML alias, which can point the same key at another attribute."""
    for alias, attribute in ((saml.attribute_aliases if saml else None) or {}).items():
        if key == f"HTTP_MELLON_{alias.upper()}":
            return f"HTTP_MELLON_{attribute.upper()}" if _PLAIN_NAME.fullmatch(attribute) else attribute
        if key == f"MELLON_{alias}":
            return f"MELLON_{attribute}"
    return key


def identity_edits(old: KeystoneIdentityBackend, new: KeystoneIdentityBackend, sources: Sequence[str]) -> list[Edit]:
    """List the edits that are held back. `sources` are the last `id_sources` that users could log in with."""
    if old.spec.ldap is not None and new.spec.ldap is not None:
        return [*ldap_edits(old.spec.ldap, new.spec.ldap, sources), *_lost_start_tls(old.spec, new.spec)]
    return [
        *renames(old, new),
        *provider_edits(old.spec, new.spec),
        *source_edits(tuple(sources), id_sources(new.spec)),
    ]


def ldap_edits(old: Ldap, new: Ldap, sources: Sequence[str] = ()) -> list[Edit]:
    effect = f"{_NEW_USER_IDS}, and those who have logged in before are locked out until their old records are removed"
    edits = [Edit("spec.ldap.users.idAttribute", id_attribute(old.users), id_attribute(new.users), effect)]
    before = id_attribute(old.groups) if old.groups else next(iter(sources), None)
    if before and new.groups:
        edits.append(Edit("spec.ldap.groups.idAttribute", before, id_attribute(new.groups), _NEW_GROUP_IDS))
    return [edit for edit in edits if edit.before != edit.after]


def _lost_start_tls(old: Spec, new: Spec) -> Iterator[Edit]:
    """Yield an edit if STARTTLS ends because `spec.ldap.tls` or `use_tls` is omitted."""
    assert old.ldap is not None
    assert new.ldap is not None

    extra = new.extra_options or {}
    if uses_start_tls(old.ldap, old.extra_options or {}) and not uses_tls(new.ldap, extra) and "use_tls" not in extra:
        yield Edit(USE_TLS, "true", "", f"the edit omits the line that turns STARTTLS on. {PLAIN_TEXT_LINE}")


def id_attribute(block: LdapUsers | LdapGroups) -> str:
    """Return the ID attribute in lowercase, because LDAP ignores the letter case of attribute names."""
    return (block.id_attribute or _DEFAULT_ID_ATTRIBUTE).lower()


def renames(old: KeystoneIdentityBackend, new: KeystoneIdentityBackend) -> Iterator[Edit]:
    before = federated(old)
    after = federated(new)
    path = f"spec.{new.spec.type.lower()}"
    if before is None or after is None:
        return
    if provider_name(old) != provider_name(new):
        effect = "Keystone deletes the old provider's users with their role assignments and credentials"
        yield Edit(f"{path}.identityProviderName", provider_name(old), provider_name(new), effect)
    if before.protocol_id != after.protocol_id:
        effect = "Keystone finds federated users by protocol, so existing users cannot log in to their accounts"
        yield Edit(f"{path}.protocolID", before.protocol_id, after.protocol_id, effect)


def provider_edits(old: Spec, new: Spec) -> Iterator[Edit]:
    """Yield a change of the issuer or entity ID. Keystone does not record which provider asserted a user's ID."""
    before = old.oidc or old.saml
    after = new.oidc or new.saml
    if before and after and before.remote_id != after.remote_id:
        effect = (
            "unless this is the same provider, its users get new IDs,"
            " or the accounts of earlier users with the same claim; give another provider its own backend"
        )
        path = "spec.oidc.issuer" if new.oidc else "spec.saml.idpEntityID"
        yield Edit(path, without_user(before.remote_id), without_user(after.remote_id), effect)


def source_edits(old: tuple[str, ...], new: tuple[str, ...]) -> Iterator[Edit]:
    """Yield an edit if the sources of user IDs changed other than by appending or removing rules.

    An appended rule applies only to new users, and removing a rule must revoke access without delay.
    """
    remaining = iter(old)
    removed = all(source in remaining for source in new)
    appended = new[: len(old)] == old
    if not (removed or appended):
        before, after = (f"user IDs of {', '.join(sources)}" for sources in (old, new))
        yield Edit("spec.mappings", before, after, _NEW_USER_IDS)


def risky_edits(old: Spec, new: Spec) -> Iterator[str]:
    """Warn about edits that are rolled out, because they may be harmless or are meant to revoke access.

    A removed rule and a replaced name admit only whom the manifest names, so they are remarks.
    """
    was = id_sources(old)
    now = id_sources(new)
    if old.oidc and new.oidc and old.oidc.client_id != new.oidc.client_id and _SUBJECT.search("".join(now)):
        effect = f"if the provider issues a different sub to each client, {_NEW_USER_IDS}"
        yield str(Edit("spec.oidc.clientID", old.oidc.client_id, new.oidc.client_id, effect))
    if now and set(now) < set(was) and not any(source_edits(was, now)):
        effect = f"if its users match a rule with another user ID, {_NEW_USER_IDS}"
        yield Remark(f"spec.mappings: a rule was removed: {effect}")

    effect = "a new name is a new group, without the roles that others gave the old one"
    if new.type != "LDAP":  # a directory group keeps its ID under a new name
        yield from _replaced("spec.groups", _groups(old), _groups(new), effect)

    effect = "a new name is a new project, and existing resources stay in the old one"
    yield from _replaced("spec.mappings", _projects(old), _projects(new), effect)


def _groups(spec: Spec) -> set[str]:
    return {group.name for group in spec.groups or ()}


def _projects(spec: Spec) -> set[str]:
    return {item.name for rule in spec.mappings or () for local in rule.local for item in local.projects or ()}


def _replaced(path: str, old: set[str], new: set[str], effect: str) -> Iterator[Remark]:
    if old - new and new - old:
        yield Remark(Edit(path, ", ".join(sorted(old - new)), ", ".join(sorted(new - old)), effect))


def changed_fields(before: KeystoneIdentityBackend, after: KeystoneIdentityBackend) -> tuple[str, ...]:
    return tuple(_differences("spec", before.spec, after.spec))


def _differences(path: str, before: object, after: object) -> Iterator[str]:
    if before == after:
        return
    if path.endswith("Ref") or not isinstance(before, BaseModel) or not isinstance(after, BaseModel):
        yield path
        return

    for name, field in type(after).model_fields.items():
        yield from _differences(f"{path}.{field.alias or name}", getattr(before, name), getattr(after, name))
