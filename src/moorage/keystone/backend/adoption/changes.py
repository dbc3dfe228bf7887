"""List the differences between a backend and the settings in use that hold its adoption back."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Final

from moorage.core.digest import json_digest
from moorage.core.edits import Edit, HeldChange, revision_of
from moorage.core.meta import JsonObject
from moorage.core.urls import without_user
from moorage.keystone.backend.edits import id_source
from moorage.keystone.backend.effects import Effect, of_mappings, of_option, of_rules
from moorage.keystone.backend.federation import remote_id_variables
from moorage.keystone.backend.holds import causes
from moorage.keystone.backend.holds.identity_gate import are_forced
from moorage.keystone.backend.ldap.stored import effective_options
from moorage.keystone.backend.ldap.variant import OPTIONS
from moorage.keystone.backend.state import BackendState
from moorage.keystone.mapping.rules import SCHEMA_1
from moorage.keystone.types.backend import FORCE_ROLLOUT, Spec
from moorage.openstack.identity.directory import public_user_id

from .owners import declared_provider

_FIELDS: Final = {option.name: option.path for option in OPTIONS} | {
    "user": "spec.ldap.bindCredentialsSecretRef",
    "driver": "spec.type",
}
_PHRASES: Final = {
    Effect.WIDENS_ACCESS: "widen access",
    Effect.CUTS_ACCESS: "cut access",
    Effect.CHANGES_USER_IDS: "give users new IDs, without their roles and resources",
}


def held_adoption(state: BackendState, changes: Iterable[Edit]) -> HeldChange | None:
    """Return None if there are no changes, or exactly these are forced."""
    edits = list(changes)
    if not edits or are_forced(state.served, edits):
        return None

    message = (
        f"nothing is adopted yet, because the backend differs from the settings in use. {'. '.join(map(str, edits))}."
        f" Declare those settings, or force the change with the annotation {FORCE_ROLLOUT}={revision_of(edits)}"
    )
    fields = dict.fromkeys(edit.path.partition(" (")[0] for edit in edits)  # a path may end with its option's name
    return HeldChange(causes.ADOPTION_DIFFERS, revision_of(edits), message, tuple(fields))


def _may(*effects: Effect) -> str:
    return "this may " + ", or ".join(phrase for effect, phrase in _PHRASES.items() if effect in effects)


def config_changes(stored: JsonObject, desired: JsonObject) -> Iterator[Edit]:
    """Yield the options that affect users, and those that the manifest only fails to repeat."""
    before = effective_options(stored)
    after = effective_options(desired)
    for name in sorted(before | after):
        old = before.get(name, "")
        new = after.get(name, "")
        effects = of_option(name, old, new)
        if effects or (old != new and name not in desired["ldap"]):
            effect = _may(*effects) if effects else "the option would be removed"
            path = _FIELDS.get(name, f"spec.extraOptions[{name}]")
            yield Edit(f"{path} ({name})" if name in _FIELDS else path, *_shown(name, old, new), effect)


def _shown(name: str, old: str, new: str) -> tuple[str, str]:
    if name == "user":  # comes from a Secret
        return "the stored bind DN", "another"
    return (without_user(old), without_user(new)) if name == "url" else (old, new)


def file_changes(state: BackendState) -> Iterator[Edit]:
    """The installed file cannot be read, but a user's ID is a hash of the domain and the ID attribute's value."""
    probed = state.directory
    ldap = state.served.spec.ldap
    if state.external is None or ldap is None:
        return

    values = probed.user_ids if probed else ()
    expected = {public_user_id(state.domain_id, value) for value in values}
    if not expected.isdisjoint(state.external.user_ids):
        return

    if not expected:
        effect = "user IDs cannot be compared, because the directory probe finds no user"
    elif not state.external.user_ids:
        effect = "user IDs cannot be compared, because Keystone does not find a user whom spec.ldap.users admits"
    else:
        effect = _may(Effect.CHANGES_USER_IDS)
    yield Edit("spec.ldap.users.idAttribute", "the installed file's", ldap.users.id_attribute or "cn", effect)


def mapping_changes(state: BackendState) -> Iterator[Edit]:
    """A move to a deployed Keystone renames every claim, so only user IDs can be compared there."""
    desired = state.desired_objects
    current = state.objects.original if state.objects else None
    if desired is None or current is None:
        return

    effects = min((of_rules(current.rules, rules) for rules in (desired.declared_rules, desired.rules)), key=len)
    if not state.is_external:
        effects &= {Effect.CHANGES_USER_IDS}
    if effects:
        before = f"mapping {current.id} {_summary(current.rules)}"
        yield Edit("spec.mappings", before, f"the declared rules {_summary(desired.declared_rules)}", _may(*effects))


def _summary(rules: Iterable[JsonObject]) -> str:
    """The digest ties a force-rollout annotation to these rules."""
    sources = ", ".join(dict.fromkeys(filter(None, map(id_source, rules)))) or "REMOTE_USER"
    return f"(revision {json_digest(list(rules))[:8]}, user IDs of {sources})"


def provider_changes(state: BackendState) -> Iterator[Edit]:
    desired = state.desired_objects
    objects = state.objects
    provider = declared_provider(state)
    if desired is None or objects is None or provider is None:
        return

    yield from mapping_changes(state)
    yield from _schema_changes(state)

    spec = state.served.spec
    if provider.remote_ids and desired.remote_id not in provider.remote_ids:
        path = "spec.oidc.issuer" if spec.oidc else "spec.saml.idpEntityID"
        before = ", ".join(sorted(provider.remote_ids))
        yield Edit(path, before, f"{before}, {without_user(desired.remote_id)}", _may(Effect.WIDENS_ACCESS))

    protocol = objects.protocol(provider.id, desired.protocol)
    if protocol and provider.remote_ids:
        yield from _attribute_changes(spec, protocol.remote_id_attribute)

    protocols = ", ".join(sorted(item.id for item in objects.protocols.get(provider.id, ())))
    if protocols and objects.protocol(provider.id, desired.protocol) is None:
        path = f"spec.{spec.type.lower()}.protocolID"
        yield Edit(path, protocols, f"{protocols}, {desired.protocol}", _may(Effect.WIDENS_ACCESS))

    added = [item for item in state.assignments if state.roles.resolved.get(item) not in state.roles.grants]
    if added:
        roles = ", ".join(f"role {item.role} for {item.group} on {item.project or 'the domain'}" for item in added)
        yield Edit("spec.groups", "", roles, _may(Effect.WIDENS_ACCESS))


def _schema_changes(state: BackendState) -> Iterator[Edit]:
    current = state.objects.original if state.objects else None
    declared = state.served.spec.mapping_schema_version
    if current is None or declared is None:
        return

    old, new = ({"rules": current.rules, "schema_version": version} for version in (current.version, declared))
    if effects := of_mappings(old, new, state.domain_name):
        yield Edit("spec.mappingSchemaVersion", current.version or SCHEMA_1, declared, _may(*effects))


def _attribute_changes(spec: Spec, attribute: str) -> Iterator[Edit]:
    variables = remote_id_variables.names(spec)
    if attribute and attribute not in variables:
        effect = (
            "logins would stop with Moorage's Apache settings, which do not set the protocol's remote_id_attribute;"
            f" change that to {variables[0]} in Keystone"
        )
        yield Edit(f"spec.{spec.type.lower()}.remoteIDAttribute", attribute, variables[0], effect)
