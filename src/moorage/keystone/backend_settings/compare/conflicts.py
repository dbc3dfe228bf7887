"""Find conflicts between backends of the same Keystone. Terminating backends are ignored.

`claims` and `shared_settings` are the rules. Admission and projection both derive their decisions from them.
"""

import re
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from itertools import chain
from typing import Final, NamedTuple

from moorage.core.listing import join_limited
from moorage.core.meta import JsonObject, text_at, value_at
from moorage.keystone.backend_settings.federation.native_claims import ISSUER
from moorage.keystone.backend_settings.federation.sidecar import provider_key, server_of
from moorage.keystone.connection.reference import is_external, keystone_key, keystone_type
from moorage.keystone.types.backend import KeystoneIdentityBackend, Spec
from moorage.schema.fielderror import FieldError, duplicate, invalid
from moorage.schema.review import Finding

_EPHEMERAL_HINT: Final = "ephemeral users cannot join LDAP groups: set user.type to local"
_SHARED_USERS_HINT: Final = (
    "to let a directory's users sign on through a provider, give the provider a domain of its own, and map its logins"
    " to the directory's domain with user.type local"
)
_BEARER_FIELDS: Final = ("oauth2Introspection", "oauth2JWT")
_SHOWN: Final = 3
_SCHEME: Final = re.compile(r"^https?://")


class Sibling(NamedTuple):
    """The fields of another backend that can conflict."""

    name: str
    type: str
    domain: str
    provider: str
    remote_id: str
    remote_id_attribute: str
    bearer_field: str
    """The enabled field of `spec.oidc` that accepts bearer tokens, if any."""
    session_type: str
    state_input_headers: str
    bundle: str
    """Name of its CA bundle Secret, if any."""
    external: bool


class Claim(NamedTuple):
    """Something that only one backend of a Keystone can have.

    Args:
        key: equal for the claims that conflict.
        what: names it in the Keystone's status.
        refusal: builds the admission error, given the backend that has it.
    """

    key: tuple[str, str]
    what: str
    refusal: Callable[[Sibling], FieldError]


def claims(mine: Sibling) -> Iterator[Claim]:
    yield domain_claim(mine)
    if mine.type == "LDAP":
        return

    yield _provider_claim(mine)
    yield _remote_id_claim(mine)
    if mine.type == "SAML":
        yield Claim(("SAML", ""), "the only SAML backend slot", _second_saml)
    if mine.bearer_field:
        yield _bearer_claim(mine)


def shared_settings(mine: Sibling) -> dict[str, str]:
    """Return the settings that Apache has once for all OIDC backends, by field name."""
    if mine.type != "OIDC":
        return {}
    return {
        "remoteIDAttribute": ISSUER if mine.external else mine.remote_id_attribute,
        "sessionType": mine.session_type,
        "stateInputHeaders": mine.state_input_headers,
    }


def domain_claim(mine: Sibling) -> Claim:
    def refusal(theirs: Sibling) -> FieldError:
        detail = f"domain name collides with backend {theirs.name} of the same Keystone (letter case is ignored)"
        if (mine.type == "LDAP") != (theirs.type == "LDAP"):
            detail += f"; {_SHARED_USERS_HINT}"
        return duplicate("spec.domain.name", mine.domain, detail)

    return Claim(("domain", mine.domain.lower()), f'domain "{mine.domain}"', refusal)


def _provider_claim(mine: Sibling) -> Claim:
    def refusal(theirs: Sibling) -> FieldError:
        case = "" if mine.provider == theirs.provider else " (letter case is ignored)"
        detail = f"identity provider name collides with backend {theirs.name}{case}"
        return duplicate(f"spec.{mine.type.lower()}.identityProviderName", mine.provider, detail)

    return Claim(("provider", provider_key(mine.provider)), f'identity provider name "{mine.provider}"', refusal)


def _remote_id_claim(mine: Sibling) -> Claim:
    """Build the backend's claim to its remote ID, which no sibling may share.

    The scheme and the trailing slash are ignored, because mod_auth_openidc names an issuer's documents without them.
    """

    def refusal(theirs: Sibling) -> FieldError:
        path = "spec.oidc.issuer" if mine.type == "OIDC" else "spec.saml.idpEntityID"
        detail = f"is the remote id of backend {theirs.name} already (scheme and trailing slash are ignored)"
        return duplicate(path, mine.remote_id, detail)

    what = "its remote id (issuer or entityID, which names the metadata documents without scheme and slash)"
    return Claim(("remote ID", _comparable(mine.remote_id)), what, refusal)


def _second_saml(theirs: Sibling) -> FieldError:
    return invalid("spec.type", "SAML", f"at most one SAML backend per Keystone: {theirs.name} is attached already")


def _bearer_claim(mine: Sibling) -> Claim:
    def refusal(theirs: Sibling) -> FieldError:
        rule = "at most one OIDC backend per Keystone may enable introspection or oauth2JWT"
        return invalid(f"spec.oidc.{mine.bearer_field}.enabled", True, f"{rule}: {theirs.name} has one already")

    return Claim(("bearer tokens", ""), "bearer tokens (oauth2Introspection or oauth2JWT)", refusal)


def others(obj: JsonObject, candidates: Sequence[JsonObject]) -> list[JsonObject]:
    """Return the other backends of the same Keystone that are not terminating."""
    keystone = _keystone(obj)
    name = obj["metadata"].get("name")
    return [
        other
        for other in candidates
        if _keystone(other) == keystone
        and (meta := other["metadata"])["name"] != name
        and not meta.get("deletionTimestamp")
    ]


def _keystone(obj: JsonObject) -> str:
    """Identify a backend's Keystone within its namespace, which an admission request may omit."""
    return f"{keystone_type(obj).kind}/{keystone_key(obj).name}"


def conflict_keys(obj: JsonObject) -> Iterator[str]:
    """Yield index keys that any two backends share if they can conflict.

    The keys cover the backend's domain, the domains it maps ephemeral users into, whether it is federated, and its
    claims.
    """
    spec = obj["spec"]
    keystone = _keystone(obj)
    yield f"{keystone}/{spec['domain']['name'].lower()}"
    yield from (f"{keystone}/{domain}" for domain in _mapped(spec.get("mappings") or ()))
    if spec.get("type") != "LDAP":
        yield keystone
        yield from (" ".join((keystone, *claim.key)) for claim in claims(_facts_of(obj)))


def agreements(obj: JsonObject) -> dict[str, Hashable]:
    """Return the keys that a backend may share with its siblings, each with the value on which they must agree.

    Backends may map users into one foreign domain, and OIDC backends with equal settings may share a sidecar.
    """
    mine = _facts_of(obj)
    keystone = _keystone(obj)
    foreign = set(_mapped(obj["spec"].get("mappings") or ())) - {mine.domain.lower()}
    values: dict[str, Hashable] = {f"{keystone}/{domain}": "mapped" for domain in foreign}
    if mine.type == "OIDC" and obj["spec"].get("oidc") and not mine.bearer_field:
        values[keystone] = (*shared_settings(mine).values(), mine.bundle)
    return values


def check(backend: KeystoneIdentityBackend, found: Iterable[JsonObject]) -> Iterator[Finding]:
    mine = facts(backend)
    ldap_domains: dict[str, str] = {}
    federated: list[Sibling] = []
    for other in found:
        theirs = _facts_of(other)
        yield from _conflicts(mine, theirs)

        if mine.type == "LDAP":
            if mine.domain.lower() in _mapped(other["spec"].get("mappings") or ()):
                problem = f"backend {theirs.name} maps ephemeral users onto groups of this domain"
                yield f"spec.domain.name: {problem}; {_EPHEMERAL_HINT}"
        elif theirs.type == "LDAP":
            ldap_domains[theirs.domain.lower()] = theirs.name
        else:
            federated.append(theirs)

    yield from _shared_ca_warnings(mine, federated, server_of(backend.spec))
    yield from _groups_in_directories(backend.spec, ldap_domains)


def between(backend: KeystoneIdentityBackend, other: JsonObject) -> list[str]:
    """Describe what keeps two backends from being served together."""
    found = _conflicts(facts(backend), _facts_of(other))
    return [f"{item.path} {item.detail}" if isinstance(item, FieldError) else str(item) for item in found]


def _conflicts(mine: Sibling, theirs: Sibling) -> Iterator[Finding]:
    taken = {claim.key for claim in claims(theirs)}
    yield from (claim.refusal(theirs) for claim in claims(mine) if claim.key in taken)

    for field, own in shared_settings(mine).items():
        other = shared_settings(theirs).get(field, own)
        if own == other:
            continue
        if field == "remoteIDAttribute":
            yield invalid(f"spec.oidc.{field}", own, f"{field} must be uniform: backend {theirs.name} has {other}")
        else:  # only a warning, or two backends could never change the value
            yield (
                f"spec.oidc.{field}: must be the same for all OIDC backends of a Keystone;"
                f" backend {theirs.name} has {other}, so these settings are not rolled out until all agree"
            )


def _shared_ca_warnings(mine: Sibling, federated: Iterable[Sibling], server: str) -> Iterator[str]:
    """Warn that Apache trusts each CA bundle for every OIDC backend."""
    others = [theirs for theirs in federated if mine.type == theirs.type == "OIDC" and theirs.bundle != mine.bundle]
    what = [f"this one's for {_named(others)}"] if mine.bundle and others else []
    if bringing := [theirs for theirs in others if theirs.bundle]:
        what.append(f"that of {_named(bringing)} for this one")
    if what:
        yield (
            "spec.oidc.caBundleSecretRef:"
            f" {server} trusts each CA bundle for every OIDC backend of the Keystone, {' and '.join(what)} too"
        )


def _named(siblings: Sequence[Sibling]) -> str:
    shown = join_limited([each.name for each in siblings], _SHOWN)
    return f"backend{'s' if len(siblings) > 1 else ''} {shown}"


def _comparable(remote_id: str) -> str:
    return _SCHEME.sub("", remote_id).rstrip("/")


def _groups_in_directories(spec: Spec, directories: dict[str, str]) -> Iterator[str]:
    """Warn that ephemeral users cannot join LDAP groups."""
    for rule_index, rule in enumerate(spec.mappings or ()):
        for index, local in enumerate(rule.local):
            domain = local.group.domain if local.group else local.domain
            owner = directories.get((domain.name or "").lower()) if domain else None
            if owner and not (local.user and local.user.type == "local"):
                yield f"spec.mappings[{rule_index}].local[{index}]: a group of LDAP backend {owner}; {_EPHEMERAL_HINT}"


def _mapped(rules: object) -> Iterator[str]:
    """Yield the lowercase domains whose groups receive ephemeral users."""
    for local in chain.from_iterable(_items(value_at(rule, "local")) for rule in _items(rules)):
        name = text_at(value_at(local, "group") or local, "domain", "name")
        if name and text_at(local, "user", "type") != "local":
            yield name.lower()


def _items(value: object) -> Sequence[object]:
    return value if isinstance(value, list | tuple) else ()


def facts(backend: KeystoneIdentityBackend) -> Sibling:
    name = backend.metadata.name
    spec = backend.spec
    oidc = spec.oidc
    block = spec.oidc or spec.saml
    return Sibling(
        name=name,
        type=spec.type,
        domain=spec.domain.name,
        provider=(block.identity_provider_name or name) if block else "",
        remote_id=block.remote_id if block else "",
        remote_id_attribute=oidc.remote_id_attribute if oidc else "",
        bearer_field=oidc.bearer_field if oidc else "",
        session_type=oidc.session_type if oidc else "",
        state_input_headers=oidc.state_input_headers if oidc else "",
        bundle=oidc.ca_bundle_secret_ref.name if oidc and oidc.ca_bundle_secret_ref else "",
        external=spec.keystone_ref.is_external,
    )


def _facts_of(obj: JsonObject) -> Sibling:
    """Extract the fields that conflict checks compare from a stored backend.

    A sibling may have been stored under another schema, so any field may be missing or of another type.
    """
    spec = obj["spec"]
    name = text_at(obj, "metadata", "name")
    oidc = spec.get("oidc")
    block = oidc or spec.get("saml")
    return Sibling(
        name=name,
        type=text_at(spec, "type"),
        domain=text_at(spec, "domain", "name"),
        provider=text_at(block, "identityProviderName") or name,
        remote_id=text_at(block, "issuer") or text_at(block, "idpEntityID"),
        remote_id_attribute=text_at(oidc, "remoteIDAttribute") or "HTTP_OIDC_ISS",
        bearer_field=next((field for field in _BEARER_FIELDS if value_at(oidc, field, "enabled")), ""),
        session_type=text_at(oidc, "sessionType") or "client-cookie",
        state_input_headers=text_at(oidc, "stateInputHeaders") or "none",
        bundle=text_at(oidc, "caBundleSecretRef", "name"),
        external=is_external(obj),
    )
