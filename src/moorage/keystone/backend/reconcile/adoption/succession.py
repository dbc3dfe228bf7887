"""Let a recreated backend recognize the domain that its predecessor left, by the domain's lineage tag.

A deployed Keystone's domain always has the tag, because the Keystone may be gone before its backends are deleted.
In an ExternalKeystone the tag replaces the owner's marker at deletion, and is valid only for that resource's UID,
because other installations may have the same manifests.
"""

from dataclasses import replace
from enum import Enum, auto
from typing import TYPE_CHECKING

from moorage.core.digest import json_digest
from moorage.core.edits import ID_REVISION_PREFIX, HeldChange
from moorage.core.urls import without_user
from moorage.keystone.backend.reconcile.plan import TagDomain
from moorage.keystone.backend.reconcile.state import DEFAULT_DOMAIN_ID, BackendState, Lookup
from moorage.keystone.backend_settings import causes, markers
from moorage.keystone.backend_settings.compare.edits import id_attribute, id_sources
from moorage.keystone.backend_settings.federation.sidecar import federated, provider_name
from moorage.keystone.backend_settings.ldap.disabled_accounts import enabled_options
from moorage.keystone.delivery.records.accepted import accepted_backend

from .owners import is_reclaimed

if TYPE_CHECKING:
    from moorage.keystone.types.backend import KeystoneIdentityBackend
    from moorage.keystone.types.external import ExternalKeystone
    from moorage.openstack.identity.client import Domain


class Claim(Enum):
    """A backend's right to a domain that has the declared name, but none of the backend's IDs."""

    OWNED = auto()
    HELD = auto()
    FOREIGN = auto()


def with_lineage[State: BackendState](state: State, cloud: ExternalKeystone | None) -> State:
    """Add the lineage, the digests by which a recreated backend recognizes its predecessor's domain.

    Keystone stores these digests, so a change of their inputs would orphan every retained domain.
    """
    if state.adopts:
        return state

    meta = state.in_effect.metadata
    keystone = cloud.metadata.uid if cloud else state.in_effect.spec.keystone_ref.name
    backend = json_digest([keystone, meta.namespace, meta.name])

    in_effect = state.in_effect if state.mount.current else accepted_backend(state.in_effect) or state.in_effect
    restrictions = tuple(sorted(_restrictions(in_effect))[: markers.MAX_RESTRICTIONS])
    return replace(state, lineage=markers.Lineage(backend, tuple(_digests(in_effect).values()), restrictions))


def _restrictions(backend: KeystoneIdentityBackend) -> set[str]:
    """Identify the lines that keep users out. Another value is a stated choice, unless it drops an excluded one."""
    spec = backend.spec
    lines: list[object] = []

    if spec.ldap is not None:
        stated = {"users": spec.ldap.users.filter, "groups": spec.ldap.groups and spec.ldap.groups.filter}
        lines += [name for name, query in stated.items() if query]
        lines += ["enabled"] if enabled_options(spec.extra_options or {}) else []

    for remote in (remote for rule in spec.mappings or () for remote in rule.remote):
        lines += [remote.type] if remote.any_one_of or remote.whitelist else []
        lines += [[remote.type, value] for value in (*(remote.not_any_of or ()), *(remote.blacklist or ()))]

    return {json_digest(line)[: markers.RESTRICTION_DIGEST_LENGTH] for line in lines}


def _has_same_users(state: BackendState, left: markers.Lineage) -> bool:
    return state.lineage is not None and left.sources == state.lineage.sources


def _has_lost_restriction(state: BackendState, left: markers.Lineage) -> bool:
    return not _restrictions(state.in_effect).issuperset(left.restrictions)


def source_digest(backend: KeystoneIdentityBackend) -> str:
    """Identify the settings that decide which person gets which ID. Keystone stores this digest too."""
    return json_digest(_user_source(backend))


def source_fields(backend: KeystoneIdentityBackend) -> tuple[str, ...]:
    return tuple(_user_source(backend))


def _digests(backend: KeystoneIdentityBackend) -> dict[str, str]:
    return {path: json_digest([path, value]) for path, value in _user_source(backend).items()}


def _user_source(backend: KeystoneIdentityBackend) -> dict[str, object]:
    """Return the settings that decide which person gets which ID, by field path."""
    spec = backend.spec
    if spec.ldap is not None:
        return {
            "spec.ldap.url": sorted(without_user(url.strip()) for url in spec.ldap.url.split(",")),
            "spec.ldap.users.treeDN": spec.ldap.users.tree_dn,
            "spec.ldap.users.idAttribute": id_attribute(spec.ldap.users),
            "spec.ldap.groups.idAttribute": id_sources(spec),
        }

    block = federated(backend)
    if block is None:
        return {"spec.type": spec.type}

    path = f"spec.{spec.type.lower()}"
    return {
        "spec.oidc.issuer" if spec.oidc else "spec.saml.idpEntityID": without_user(block.remote_id),
        f"{path}.identityProviderName": provider_name(backend),
        f"{path}.protocolID": block.protocol_id,
        "spec.mappings": list(dict.fromkeys(id_sources(spec))),
    }


def claim_to(state: BackendState, domain: Domain) -> Claim:
    if domain.id == DEFAULT_DOMAIN_ID:
        return Claim.FOREIGN  # it hosts the service users
    if markers.is_marked_by(domain, state.in_effect):
        return Claim.OWNED
    if state.terminating:
        return Claim.FOREIGN  # a backend must not take a domain only to delete it
    if not _was_left_by_predecessor(state, domain):
        return Claim.OWNED if is_reclaimed(state, domain) else Claim.FOREIGN

    left = markers.lineage_of(domain)
    if left is not None and _has_same_users(state, left) and not _has_lost_restriction(state, left):
        return Claim.OWNED

    # Another directory's users would get the accounts of their namesakes, or a leaver theirs.
    return Claim.HELD if state.unless_forced(held_succession(state, domain)) else Claim.OWNED


def _was_left_by_predecessor(state: BackendState, domain: Domain) -> bool:
    if markers.owner_of(domain):
        return False  # another backend has taken it since

    left = markers.lineage_of(domain)
    if left is None or state.lineage is None:
        return False
    return left.backend == state.lineage.backend


def with_claimed_domain(state: BackendState, lookup: Lookup) -> Lookup:
    if lookup.own is not None or lookup.named is None:
        return lookup
    return Lookup(lookup.named, lookup.named) if claim_to(state, lookup.named) is Claim.OWNED else lookup


def held_succession(state: BackendState, domain: Domain) -> HeldChange:
    left = markers.lineage_of(domain)
    if left is not None and _has_same_users(state, left):
        return _held_restriction(state, domain)

    earlier = left.sources if left else ()
    fields = tuple(path for path, digest in _digests(state.in_effect).items() if digest not in earlier)

    revision = _revision(state, domain)
    message = (
        f"domain {state.domain_name!r} belonged to an earlier backend of this name, which identified users differently."
        " With these settings, users may get new IDs or the accounts of earlier users, and those who have logged in"
        " before may be locked out until their old records are removed."
        f" Restore the earlier values of {', '.join(fields)}"
    )
    return HeldChange(causes.ADOPTION_DIFFERS, revision, message, fields)


def _held_restriction(state: BackendState, domain: Domain) -> HeldChange:
    if state.in_effect.spec.ldap:
        lines = "a filter, or an option for disabled accounts,"
        fields: tuple[str, ...] = ("spec.ldap.users.filter", "spec.ldap.groups.filter", "spec.extraOptions")
    else:
        lines = "a condition of a mapping rule, or an excluded value,"
        fields = ("spec.mappings",)

    message = (
        f"domain {state.domain_name!r} was last served with {lines} that this manifest omits, and the earlier settings"
        " are unknown. So that those whom it kept out get no access, nobody can log in until you restore that line"
    )
    return HeldChange(causes.ADOPTION_DIFFERS, _revision(state, domain), message, fields)


def _revision(state: BackendState, domain: Domain) -> str:
    left = markers.lineage_of(domain)
    identities = [(item.backend, item.sources) if item else None for item in (left, state.lineage)]
    lost = sorted(set(left.restrictions if left else ()) - _restrictions(state.in_effect))
    return f"{ID_REVISION_PREFIX}{json_digest([domain.id, *identities, *lost])[:8]}"


def initial_tags(state: BackendState) -> tuple[str, ...]:
    return state.lineage.tags if state.lineage and not state.is_external else ()


def lineage_is_current(state: BackendState) -> TagDomain | None:
    """Follow an edit, and tag a domain that has no lineage tag yet."""
    domain = state.found
    if domain is None or state.lineage is None:
        return None
    if state.is_external:
        return None  # tagged at deletion
    if domain.immutable:
        return None  # Keystone refuses to tag it
    if markers.owner_of(domain):
        return None  # another installation manages it through an ExternalKeystone
    if markers.lineage_of(domain) == state.lineage:
        return None
    return TagDomain(domain.id, (*markers.unmarked_tags(domain), *state.lineage.tags))
