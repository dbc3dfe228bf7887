"""Evaluate the mapping that Keystone has, which differs from the declared one during a hold or after a manual edit."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any, Final

from moorage.keystone.backend_settings.federation.desired import adoption_of, rules_of, same_rules
from moorage.keystone.backend_settings.mappings.exported import has_declared_effect
from moorage.keystone.backend_settings.mappings.simulation import Simulation, try_backend
from moorage.keystone.mapping.engine import login
from moorage.keystone.mapping.matching import Search
from moorage.keystone.mapping.rules import Schema, honors_domains
from moorage.keystone.types.backend import KeystoneIdentityBackend, Spec
from moorage.openstack.identity.federation_models import MappingRules

_REMOTE_USER: Final = "REMOTE_USER"


def try_login(spec: Spec, mapping: MappingRules | None, claims: Mapping[str, Any], search: Search) -> Simulation:
    """Simulate a login with these claims, using Keystone's mapping or else the backend's rules."""
    simulation = try_backend(spec, {name: value for name, value in claims.items() if name != _REMOTE_USER}, search)
    failure = simulation.mapped.failure
    if mapping is None or (failure and failure.kind == "OtherProvider"):
        return simulation

    # Behind its own Apache, Keystone takes this variable as the name if the rules give none.
    remote_user = str(claims.get(_REMOTE_USER, "")) if spec.keystone_ref.is_external else ""
    environ = {**simulation.claims, **({_REMOTE_USER: remote_user} if remote_user else {})}
    mapped = login(mapping.rules, environ, search, schema_2=honors_domains(mapping.version))
    if remote_user and not mapped.failure and not mapped.user.get("name"):
        mapped = replace(mapped, user=mapped.user | {"name": remote_user})

    return replace(simulation, mapped=mapped)


def is_declared(mapping: MappingRules, backend: KeystoneIdentityBackend) -> bool:
    """Whether these are the backend's rules, as Moorage writes them or as they were imported."""
    spec = backend.spec
    written = [rules_of(spec, adoption_of(backend), schema) for schema in (None, Schema(mapping.version))]
    return has_declared_effect(mapping.rules, spec) or any(same_rules(mapping.rules, rules) for rules in written)
