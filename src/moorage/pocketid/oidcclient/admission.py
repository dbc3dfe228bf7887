"""Admission checks for PocketIDOIDCClient that the CRD schema cannot express. Messages never quote key material."""

import re
from collections.abc import Iterator, Mapping
from typing import Any, Final
from urllib.parse import urlsplit

from moorage.core import cron, names
from moorage.core.errors import InputError
from moorage.core.invisible import has_invisible
from moorage.core.meta import JsonObject, is_terminating, value_at
from moorage.pocketid.tenancy.selection import same_instance
from moorage.pocketid.types.client_secret import SecretKeys
from moorage.pocketid.types.oidcclient import KIND, REFRESH, REGENERATE, ROTATE, SECRET_SUFFIX, PocketIDOIDCClient, Spec
from moorage.pocketid.types.references import ALLOW_WEAKER, MANAGED_BY, OPERATOR
from moorage.pocketid.validation import (
    Check,
    admission,
    boolean_annotations,
    duplicates,
    limit,
    lines,
    one_line,
    selector,
)
from moorage.schema.fielderror import ErrorType, FieldError, duplicate, forbidden, invalid, required
from moorage.schema.review import Finding, Review

from .sizes import excess

PRIVATE: Final = frozenset({"d", "p", "q", "dp", "dq", "qi", "oth", "k"})
"""Members of a JWK that hold private or symmetric key material."""
NAME_LIMIT: Final = 50
_MEMBERS: Final = {"EC": ("crv", "x", "y"), "RSA": ("n", "e"), "OKP": ("crv", "x")}
"""Members of a public JWK: RFC 7518 6.2, 6.3; RFC 8037 2."""
_DEFAULT_LINES: Final = {
    "subject": "subject: <the client ID>",
    "audience": "audience: <Pocket-ID's URL>",
    "jwks": "jwks: <issuer>/.well-known/jwks.json",
    "publicKeys": "jwks: <issuer>/.well-known/jwks.json",
}
SIGNING_ALGORITHMS: Final = ("RS256", "PS256", "ES256", "ES384", "ML-DSA-65", "ML-DSA-87")
_KEY_LIMIT: Final = 253
_ORDINARY_ID: Final = re.compile(r"[A-Za-z0-9._-]+")


_SCRIPT: Final = re.compile(r"(?i)^(javascript|data|vbscript):")

_PATTERN: Final = re.compile(r"([A-Za-z][A-Za-z0-9+.-]*|\*):(?://([^/?#]*))?(.*)", re.DOTALL)
"""Scheme, authority and the rest of a callback pattern."""

_ANY_PORT: Final = re.compile(r":[\d*]*$")

_OWN_DOMAIN: Final = re.compile(r"\.[^.]+\..*[^.]")
"""At least two labels must follow the last wildcard, or anyone could register a matching host."""


def addresses(client: PocketIDOIDCClient, _review: Review) -> Iterator[Finding]:
    """Validate all URLs. Callbacks may use wildcards and custom schemes; overly broad wildcards get a warning."""
    spec = client.spec
    for field, urls in (("callbackUrls", spec.callback_urls), ("logoutCallbackUrls", spec.logout_callback_urls)):
        for index, url in enumerate(urls or ()):
            yield from _callback(f"spec.{field}[{index}]", url)

    for field, (text, remedy) in _fetched_urls(spec).items():
        if text is not None and _has_user(text):
            yield invalid(field, _redacted(text), f"must not contain a user name or a password{remedy}")

    for field, text in (("launchUrl", spec.launch_url), ("scim.endpoint", _scim_endpoint(spec))):
        if text is not None and _SCRIPT.match(text):
            yield _no_script(f"spec.{field}", text)
    if spec.launch_url is not None and not _is_link(spec.launch_url):
        yield (
            f"spec.launchUrl: {spec.launch_url!r} has no scheme, or nothing after it: the server will refuse it;"
            " use a URL such as https://app.example.org"
        )

    called = {"backchannelLogoutUrl": spec.backchannel_logout_url, "scim.endpoint": _scim_endpoint(spec)}
    for field, text in called.items():
        if text is not None and not _SCRIPT.match(text) and not _is_url(text):
            yield f"spec.{field}: {text!r} is not a URL with a scheme and a host: the server will refuse it"


def _scim_endpoint(spec: Spec) -> str | None:
    return spec.scim.endpoint if spec.scim else None


def _fetched_urls(spec: Spec) -> dict[str, tuple[str | None, str]]:
    """Return the URLs that must not contain credentials, each with a hint for the error."""
    logo = spec.logo
    return {
        "spec.launchUrl": (spec.launch_url, ""),
        "spec.backchannelLogoutUrl": (spec.backchannel_logout_url, ""),
        "spec.scim.endpoint": (_scim_endpoint(spec), "; name the token in spec.scim.tokenSecretRef"),
        "spec.logo.logoUrl": (logo.logo_url if logo else None, ""),
        "spec.logo.darkLogoUrl": (logo.dark_logo_url if logo else None, ""),
        "spec.logoUrl": (spec.logo_url, ""),
        "spec.darkLogoUrl": (spec.dark_logo_url, ""),
    }


def _callback(path: str, url: str) -> Iterator[Finding]:
    if has_invisible(url) or any(map(str.isspace, url)):
        yield invalid(path, url, "must not contain whitespace or control characters")
    elif _SCRIPT.match(url):
        yield _no_script(path, url)
    elif url == "*":
        yield _open_redirect_warning(path, url)
    elif (found := _PATTERN.fullmatch(url)) is None:
        yield f"{path}: {url!r} has no scheme such as https: the server will refuse it"
    elif found[2] and "@" in found[2]:
        host = found[2].rpartition("@")[2]
        yield invalid(
            path,
            url,
            f"must not contain a username: browsers go to {host!r}, because the part before the @ is not the host",
        )
    elif found[1].lower() in ("http", "https", "*") and found[2]:
        yield from _wildcard_warnings(path, url, found[1], found[2])


def _wildcard_warnings(path: str, url: str, scheme: str, authority: str) -> Iterator[str]:
    """Warn about wildcards that match foreign hosts or plain http. A host wildcard spans DNS labels."""
    host = _ANY_PORT.sub("", authority)
    before, star, behind = host.rpartition("*")
    if not host.strip("*.:"):
        yield _open_redirect_warning(path, url)
        return
    if star and not _OWN_DOMAIN.fullmatch(behind):
        foreign = f"{before.replace('*', '')}attacker{behind or '.example'}"
        yield (
            f"{path}: {url!r} also matches {foreign!r}; put the wildcard before a dot and your own domain, as in"
            " https://*.example.org/cb"
        )
    if scheme == "*":
        yield f"{path}: {url!r} also matches http, which exposes the authorization code; use https"


def _open_redirect_warning(path: str, url: str) -> str:
    return f"{path}: {url!r} matches every address, including an attacker's; use the application's own host"


def _no_script(path: str, url: str) -> FieldError:
    return invalid(path, url, f"must not be a {url.partition(':')[0].lower()}: URL")


def _is_link(text: str) -> bool:
    found = _PATTERN.fullmatch(text)
    return found is not None and found[1] != "*" and bool((found[2] or found[3]).strip("/"))


def _is_url(text: str) -> bool:
    try:
        parts = urlsplit(text)
    except ValueError:
        return False
    return bool(parts.scheme and parts.netloc) and not any(map(str.isspace, text))


def _has_user(text: str) -> bool:
    try:
        return "//" in text and "@" in urlsplit(text).netloc
    except ValueError:
        return False


def _redacted(text: str) -> str:
    return text[: text.index("//") + 2] + "***@..."


def server_limits(client: PocketIDOIDCClient, _review: Review) -> Iterator[Finding]:
    """Warn about values that Pocket-ID will refuse."""
    spec = client.spec
    yield from lines("spec.notes", spec.notes)
    yield from lines("spec.description", spec.description)
    if spec.token_signing_alg and spec.token_signing_alg not in SIGNING_ALGORITHMS:
        yield f"spec.tokenSigningAlg: the server will refuse it; use one of {', '.join(SIGNING_ALGORITHMS)}"
    if not spec.is_document:
        path = "metadata.name" if spec.name is None else "spec.name"
        yield from limit(path, spec.name or client.metadata.name, NAME_LIMIT)
        yield from one_line("spec.name", spec.name)
        if spec.client_id and not _ORDINARY_ID.fullmatch(spec.client_id):
            yield (
                "spec.clientID: before 3.6, Pocket-ID allows letters, digits, `.`, `_` and `-` only: such a server"
                " will refuse it; recreate this resource with another one"
            )


def size(client: PocketIDOIDCClient, _review: Review) -> Iterator[Finding]:
    if (found := excess(client.spec)) is not None:
        yield FieldError(found.path, ErrorType.TOO_LONG, found.why)


def keys(client: PocketIDOIDCClient, _review: Review) -> Iterator[Finding]:
    """Check that the keys of the credentials Secret are valid and unique."""
    spec = client.spec
    chosen = client.spec.credentials.key_names
    fields = [(info.alias, getattr(chosen, name)) for name, info in SecretKeys.model_fields.items()]
    taken = [(f".{field}", name) for field, name in fields]
    yield from duplicates("spec.secret.keys", taken, "is the name of")

    for field, name in fields:
        yield from (invalid(f"spec.secret.keys.{field}", name, reason) for reason in names.config_key(name))

    given = {name: f"secret.keys.{field}" for field, name in fields}
    for index, access in enumerate(spec.api_access or ()):
        path = f"spec.apiAccess[{index}].apiRef.name"
        for prefix in (chosen.resource, chosen.scopes):
            key = f"{prefix}_{access.api_ref.name}"
            if len(key) > _KEY_LIMIT:
                detail = f"gives the Secret key {prefix}_<name> more than {_KEY_LIMIT} characters"
                yield invalid(path, access.api_ref.name, detail)
            if key in given:
                yield duplicate(path, access.api_ref.name, f"its Secret key {key} collides with {given[key]}")


def apis(client: PocketIDOIDCClient, _review: Review) -> Iterator[Finding]:
    """Reject same-named APIs from different namespaces, which would share a Secret key."""
    own_namespace = client.metadata.namespace
    found: dict[str, str] = {}
    for index, access in enumerate(client.spec.api_access or ()):
        name = access.api_ref.name
        namespace = access.api_ref.namespace or own_namespace
        if found.setdefault(name, namespace) != namespace:
            detail = (
                f"is already granted from namespace {found[name]}; both would use the same key in the credentials"
                " Secret"
            )
            yield duplicate(f"spec.apiAccess[{index}].apiRef.name", name, detail)


def secret(client: PocketIDOIDCClient, _review: Review) -> Iterator[Finding]:
    spec = client.spec
    desired = client.spec.credentials
    name = client.secret_name

    if spec.client_secret_ref is not None and spec.client_secret_ref.name == name:
        detail = "is the credentials Secret of this client; the declared secret must come from another one"
        yield invalid("spec.clientSecretRef.name", name, detail)
    if desired.name is None and desired.enabled and names.dns1123_subdomain(name):
        detail = f"is not a valid Secret name once {SECRET_SUFFIX} is appended; set spec.secret.name"
        yield invalid("metadata.name", client.metadata.name, detail)

    for key, value in (desired.additional_labels or {}).items():
        path = f"spec.secret.additionalLabels[{key}]"
        yield from (invalid(path, value, reason) for reason in (*names.qualified_name(key), *names.label_value(value)))
    for key, value in (desired.additional_annotations or {}).items():
        path = f"spec.secret.additionalAnnotations[{key}]"
        yield from (invalid(path, value, reason) for reason in names.qualified_name(key))

    if (desired.additional_labels or {}).get(MANAGED_BY, OPERATOR) != OPERATOR:
        yield f"spec.secret.additionalLabels[{MANAGED_BY}]: the label stays {OPERATOR}"


def rotation(client: PocketIDOIDCClient, _review: Review) -> Iterator[Finding]:
    spec = client.spec
    schedule = spec.client_secret_rotation
    if schedule is not None and schedule.window is not None:
        try:
            cron.read(schedule.window.opens)
        except InputError as error:
            yield invalid("spec.clientSecretRotation.window.opens", schedule.window.opens, str(error))
    if schedule is not None and schedule.enabled and not spec.credentials.enabled:
        yield "spec.clientSecretRotation: nothing is rotated while secret.enabled is false"
    if spec.client_secret_overlap is not None and spec.is_document:
        yield "spec.clientSecretOverlap: a client with a metadata document has no secret, so there is no overlap"
    references = {
        "clientSecretRef": spec.client_secret_ref,
        "scim.tokenSecretRef": spec.scim.token_secret_ref if spec.scim else None,
    }
    for field, ref in references.items():
        if ref is not None and ref.optional:
            yield f"spec.{field}.optional: has no effect, a Secret or key that is missing is always an error"


def identities(client: PocketIDOIDCClient, _review: Review) -> Iterator[Finding]:
    """Reject hidden characters in identities, and inline keys that are not a single public JWK."""
    for index, identity in enumerate(client.spec.federated_identities or ()):
        for field in ("issuer", "subject", "audience", "jwks"):
            yield from one_line(f"spec.federatedIdentities[{index}].{field}", getattr(identity, field))
        for at, entry in enumerate(identity.public_keys or ()):
            if entry.value is None:
                continue
            path = f"spec.federatedIdentities[{index}].publicKeys[{at}].value"
            if found := private_members(entry.value):
                detail = (
                    f"contains private or symmetric key material ({', '.join(found)}); only public keys are allowed"
                )
                yield forbidden(path, detail)
            elif "keys" in entry.value:
                yield forbidden(
                    path, "must be one JWK; a whole JWKS document goes into a ConfigMap or Secret (valueFrom)"
                )
            else:
                yield from _jwk_warnings(path, entry.value)


def lost_identity_lines(client: PocketIDOIDCClient, review: Review) -> Iterator[Finding]:
    """Reject an edit that only omits fields of a federated identity, because their defaults trust other assertions."""
    if review.old is None:
        return
    before = [_stated(item) for item in review.old["spec"].get("federatedIdentities") or ()]
    after = [_stated(item.to_wire()) for item in client.spec.federated_identities or ()]
    removed = [item for item in before if item not in after]

    for index, identity in enumerate(after):
        original = next((item for item in removed if identity.items() < item.items()), None)
        if original is None or identity in before:
            continue
        for field in sorted(original.keys() - identity.keys()):
            detail = f"a lost line would trust other assertions; to use the default, declare {_DEFAULT_LINES[field]}"
            yield required(f"spec.federatedIdentities[{index}].{field}", detail)


def _stated(identity: JsonObject) -> JsonObject:
    return {field: identity[field] for field in ("issuer", *_DEFAULT_LINES) if identity.get(field)}


def _jwk_warnings(path: str, key: Mapping[str, Any]) -> Iterator[str]:
    if not key.get("kid"):
        yield f"{path}: Pocket-ID requires a kid in every key: the server will refuse it"
    if missing := [name for name in _MEMBERS.get(str(key.get("kty")), ("kty",)) if not isinstance(key.get(name), str)]:
        quoted = '; write "y" with its quotes, kubectl reads a bare y as true' if "y" in missing else ""
        yield f"{path}: {', '.join(missing)} must be set, as a string: the server will refuse it{quoted}"


def private_members(key: Any) -> list[str]:
    """List the members of a JWK that hold private or symmetric key material."""
    return sorted(PRIVATE & _names(key))


def _names(value: Any) -> set[str]:
    """Return member names at any depth, lowercased because the server ignores case."""
    if isinstance(value, dict):
        return {str(name).lower() for name in value}.union(*(_names(item) for item in value.values()))
    return set().union(*map(_names, value)) if isinstance(value, list) else set()


def requests(client: PocketIDOIDCClient, _review: Review) -> Iterator[Finding]:
    """Warn about requests that a GitOps tool would repeat, and about one that cannot be fulfilled."""
    annotations = client.metadata.annotations or {}
    alternatives = {REGENERATE: f"set {ROTATE} to a new value there", REFRESH: "run `moorage reconcile`"}
    for name, alternative in alternatives.items():
        if annotations.get(name) == "true":
            yield (
                f"metadata.annotations[{name}]: the operator removes it, so in a manifest it acts again at every sync;"
                f" {alternative} instead"
            )

    if not annotations.get(ROTATE):
        return
    from .credentials.regeneration import ignored_request  # defers loading the REST models
    from .credentials.state import mode_of

    if why := ignored_request(mode_of(client)):
        yield f"metadata.annotations[{ROTATE}]: has no effect while {why}"


def opening(client: PocketIDOIDCClient, review: Review) -> Iterator[Finding]:
    had_groups = review.old is not None and value_at(review.old, "spec", "allowedUserGroups")
    if had_groups and client.spec.allow_all_users:
        yield "spec.allowAllUsers: opens the client to all users, unless a group lists it"


def siblings(client: PocketIDOIDCClient, review: Review) -> Iterator[Finding]:
    """Reject a second resource for the same client ID or credentials Secret."""
    for other in review.siblings:
        if is_terminating(other):
            continue
        name = other["metadata"]["name"]
        spec = other["spec"]
        if _secret_name(other) == client.secret_name:
            path = "spec.secret.name" if client.spec.credentials.name else "metadata.name"
            yield duplicate(path, client.secret_name, f"is the credentials Secret of PocketIDOIDCClient {name}")
        if not same_instance(review.object, other):
            continue
        if client.spec.client_id is not None and spec.get("clientID") == client.spec.client_id:
            yield duplicate("spec.clientID", client.spec.client_id, f"is already claimed by PocketIDOIDCClient {name}")
        elif _display_name(review.object) == _display_name(other) and not (
            client.spec.client_id or spec.get("clientID")
        ):
            yield (
                f"spec.name: PocketIDOIDCClient {name} has this name too;"
                " a client is looked up by its name, so only one of them gets it"
            )


def conflict_keys(obj: JsonObject) -> Iterator[str]:
    yield f"secret/{_secret_name(obj)}"
    yield f"id/{obj['spec']['clientID']}" if obj["spec"].get("clientID") else f"name/{_display_name(obj)}"


def _secret_name(obj: JsonObject) -> str:
    return (obj["spec"].get("secret") or {}).get("name") or f"{obj['metadata']['name']}{SECRET_SUFFIX}"


def _display_name(obj: JsonObject) -> str:
    return str(obj["spec"].get("name") or obj["metadata"]["name"])


CHECKS: Final[tuple[Check[PocketIDOIDCClient], ...]] = (
    addresses,
    server_limits,
    size,
    keys,
    apis,
    secret,
    rotation,
    identities,
    lost_identity_lines,
    boolean_annotations(REGENERATE, REFRESH, ALLOW_WEAKER),
    requests,
    opening,
    selector,
    siblings,
)
_UNSUPPORTED: Final = {
    "spec.apiAccess.builtIn": "the built-in API is not supported: remove the entry, and grant it in Pocket-ID, where"
    " the grant stays"
}
ADMISSION: Final = admission(KIND, CHECKS, conflict_keys, _UNSUPPORTED)
