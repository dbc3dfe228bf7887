"""Which federation objects are ours: proven by what Keystone holds, not by a record alone.

Enters: a snapshot. Leaves: answers to "is it ours", "is it open". Pure. The mark is the identity provider's description; mapping and
protocol are ours with it. Source: spec/keystone.md 7 (S4, S5); decisions, Keystone 3.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Final

from moorage.keystone.backend.state import BackendState
from moorage.keystone.types.backend import ADOPT
from moorage.openstack.identity.federation import IdentityProvider, Protocol

from .desired import Wanted, adopts_objects, recorded_provider
from .state import Objects

ADOPTION: Final = f'; to take it over, annotate this backend with {ADOPT}="true"'


def both(state: BackendState) -> tuple[Wanted, Objects] | None:
    """What is wanted and what is there; None when Keystone was not asked."""
    if state.wanted_objects is None or state.objects is None:
        return None
    return state.wanted_objects, state.objects


def is_owned(state: BackendState, provider: IdentityProvider) -> bool:
    """Whether this backend created an identity provider, or a person let it have it: by its description, or by record and domain."""
    if f"uid {state.backend.metadata.uid}" in provider.description:
        return True
    if provider.domain_id != state.domain_id:
        return False
    return recorded_provider(state.backend, provider.id) is not None or _adopts(state)


def _adopts(state: BackendState) -> bool:
    """Whether this backend may take over what it did not create: nothing, while its mapping cannot be had."""
    desired, objects = state.wanted_objects, state.objects
    contested = desired is not None and objects is not None and desired.mapping in objects.users
    return adopts_objects(state.backend) and not contested


def owned_providers(state: BackendState) -> Iterator[IdentityProvider]:
    """Our identity providers: the wanted one, and those of earlier names."""
    found = state.objects.providers.values() if state.objects else ()
    return (provider for provider in found if is_owned(state, provider))


def owns_mapping(state: BackendState, provider: str, id: str) -> bool:
    """A mapping has no place for a mark: it is ours when the identity provider beside it is, since that is only created where there is none."""
    beside = state.objects.providers.get(provider) if state.objects else None
    if beside is not None:
        return is_owned(state, beside)
    record = recorded_provider(state.backend, provider)
    return (record is not None and record.mapping == id) or adopts_objects(state.backend)


def foreign(state: BackendState) -> str:
    """What of the wanted names belongs to somebody else; "" when nothing does (defect S5)."""
    if (pair := both(state)) is None:
        return ""
    desired, objects = pair
    if user := objects.users.get(desired.mapping):
        return (
            f"mapping {desired.mapping} has other rules, and {user} uses it, which is not of this backend: give that protocol a mapping of its own,"
            " declare the same rules here, or set another identityProviderName"
        )
    provider = objects.providers.get(desired.provider)
    if provider is not None and not is_owned(state, provider):
        if provider.domain_id != state.domain_id:
            return (
                f"identity provider {provider.id} exists in domain {provider.domain_id}, and Keystone cannot move it:"
                " delete it, or set another identityProviderName"
            )
        return f"identity provider {provider.id} was not created by this backend{ADOPTION}"
    if desired.mapping in objects.mappings and not owns_mapping(state, desired.provider, desired.mapping):
        return f"mapping {desired.mapping} was not created by this backend{ADOPTION}"
    protocol = objects.protocol(desired.provider, desired.protocol)
    if protocol is not None and not _owns_protocol(state, desired, protocol):
        return (
            f"protocol {protocol.id} of identity provider {desired.provider} was not created by this backend{ADOPTION}"
        )
    return ""


def _owns_protocol(state: BackendState, desired: Wanted, protocol: Protocol) -> bool:
    record = recorded_provider(state.backend, desired.provider)
    known = record is not None and protocol.id in record.protocols
    return protocol.mapping_id == desired.mapping or known or adopts_objects(state.backend)


def foreign_users(state: BackendState, mapping: str, protocols: Mapping[str, Iterable[Protocol]]) -> str:
    """A protocol, not of this backend, that refers to a mapping, in words; "" when there is none.

    While a person lets this backend adopt, what of its identity provider is not recorded was there before, and is somebody's, too; it goes with
    the identity provider, though.
    """
    desired, adopts = state.wanted_objects, adopts_objects(state.backend)
    for provider, found in protocols.items():
        record = recorded_provider(state.backend, provider)
        ours = record is not None or (desired is not None and provider == desired.provider)
        known = {*(record.protocols if record else ()), *([desired.protocol] if desired else [])}
        for item in found:
            if item.mapping_id == mapping and not (ours and (item.id in known or not adopts or state.terminating)):
                return f"protocol {item.id} of identity provider {provider}"
    return ""


def is_open(state: BackendState) -> bool:
    """Whether people can log in through the wanted identity provider."""
    if (pair := both(state)) is None:
        return False
    provider = pair[1].providers.get(pair[0].provider)
    return provider is not None and provider.enabled


def is_settled(state: BackendState) -> bool:
    """Whether the open identity provider is the declared one: protocol, mapping and remote id."""
    if (pair := both(state)) is None or not is_open(state):
        return False
    desired, objects = pair
    has_id = desired.remote_id in objects.providers[desired.provider].remote_ids
    return has_id and objects.protocol(desired.provider, desired.protocol) == protocol_of(desired)


def protocol_of(desired: Wanted) -> Protocol:
    """The declared protocol."""
    return Protocol(desired.protocol, desired.mapping, desired.attribute)


def retired(state: BackendState) -> Iterator[IdentityProvider]:
    """Our identity providers of earlier names (defect S4)."""
    name = state.wanted_objects.provider if state.wanted_objects else ""
    return (provider for provider in owned_providers(state) if provider.id != name)
