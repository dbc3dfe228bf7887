"""List the differences from the identity provider in use that hold an adoption back."""

from collections.abc import Iterable, Iterator

from moorage.core.digest import json_digest
from moorage.core.edits import Edit
from moorage.core.meta import JsonObject
from moorage.core.urls import without_user
from moorage.keystone.backend.reconcile.adoption.decide import may
from moorage.keystone.backend_settings.compare.edits import id_source
from moorage.keystone.backend_settings.compare.effects import Effect, of_mappings, of_rules
from moorage.keystone.backend_settings.federation import remote_id_variables
from moorage.keystone.backend_settings.mappings.schema_version import declared_version
from moorage.keystone.mapping.rules import SCHEMA_1
from moorage.keystone.roles.assignments import Assignment
from moorage.keystone.types.backend import Spec

from .state import FederationState


def mapping_changes(state: FederationState) -> Iterator[Edit]:
    """Yield the edit that adopting the existing mapping would cause, if the declared rules have another effect.

    A move to a deployed Keystone renames every claim, so only user IDs can be compared there.
    """
    desired = state.desired_objects
    current = state.objects.original if state.objects else None
    if current is None:
        return

    effects = min((of_rules(current.rules, rules) for rules in (desired.declared_rules, desired.rules)), key=len)
    if not state.is_external:
        effects &= {Effect.CHANGES_USER_IDS}
    if effects:
        before = f"mapping {current.id} {_summary(current.rules)}"
        yield Edit("spec.mappings", before, f"the declared rules {_summary(desired.declared_rules)}", may(*effects))


def _summary(rules: Iterable[JsonObject]) -> str:
    """Summarize mapping rules by their digest and the sources of their user IDs.

    The digest ties a force-rollout annotation to these rules.
    """
    sources = ", ".join(dict.fromkeys(filter(None, map(id_source, rules)))) or "REMOTE_USER"
    return f"(revision {json_digest(list(rules))[:8]}, user IDs of {sources})"


def provider_changes(state: FederationState) -> Iterator[Edit]:
    desired = state.desired_objects
    objects = state.objects
    provider = state.declared_provider
    if objects is None or provider is None:
        return

    yield from mapping_changes(state)
    yield from _schema_changes(state)

    spec = state.in_effect.spec
    if provider.remote_ids and desired.remote_id not in provider.remote_ids:
        path = "spec.oidc.issuer" if spec.oidc else "spec.saml.idpEntityID"
        before = ", ".join(sorted(provider.remote_ids))
        yield Edit(path, before, f"{before}, {without_user(desired.remote_id)}", may(Effect.WIDENS_ACCESS))

    protocol = objects.protocol(provider.id, desired.protocol)
    if protocol and provider.remote_ids:
        yield from _attribute_changes(spec, protocol.remote_id_attribute)

    protocols = ", ".join(sorted(item.id for item in objects.protocols.get(provider.id, ())))
    if protocols and objects.protocol(provider.id, desired.protocol) is None:
        path = f"spec.{spec.type.lower()}.protocolID"
        yield Edit(path, protocols, f"{protocols}, {desired.protocol}", may(Effect.WIDENS_ACCESS))

    added = [item for item in state.requested_assignments if state.roles.resolved.get(item) not in state.roles.grants]
    if added:
        roles = ", ".join(map(_described, added))
        yield Edit("spec.groups", "", roles, may(Effect.WIDENS_ACCESS))


def _schema_changes(state: FederationState) -> Iterator[Edit]:
    current = state.objects.original if state.objects else None
    declared = declared_version(state.in_effect.spec)
    if current is None or not declared:
        return

    old, new = ({"rules": current.rules, "schema_version": version} for version in (current.version, declared))
    if effects := of_mappings(old, new, state.domain_name):
        in_use = current.version or SCHEMA_1
        effect = f'{may(*effects)}; to keep the version, write mappingSchemaVersion: "{in_use}"'
        yield Edit("spec.mappingSchemaVersion", in_use, declared, effect)


def _attribute_changes(spec: Spec, attribute: str) -> Iterator[Edit]:
    variables = remote_id_variables.names(spec)
    if attribute and attribute not in variables:
        effect = (
            "logins would stop with Moorage's Apache settings, which do not set the protocol's remote_id_attribute;"
            f" change that to {variables[0]} in Keystone"
        )
        yield Edit(f"spec.{spec.type.lower()}.remoteIDAttribute", attribute, variables[0], effect)


def _described(item: Assignment) -> str:
    """Describe a role assignment.

    The revision that forces an adoption depends on this text.
    """
    return str(item) if item.is_extra else f"role {item.role} for {item.group} on {item.project or 'the domain'}"
