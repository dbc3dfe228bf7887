"""Resolve and compare federated identities. Errors name the entry but never quote a key."""

import json
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from moorage.core.meta import JsonObject
from moorage.pocketid.oidcclient.admission import private_members
from moorage.pocketid.oidcclient.sizes import too_many_keys
from moorage.pocketid.oidcclient.state import Fault, Identities
from moorage.pocketid.types.client_access import FederatedIdentity, PublicKey

KNOWN: Final = ("kty", "crv", "x", "y", "n", "e", "kid", "alg", "use")
"""The JWK members to compare, because the server re-encodes keys."""
_TEXTS: Final = ("issuer", "subject", "audience", "jwks")

Contents = Mapping[tuple[str, str, str], bytes | str | None]
"""Referenced data by (kind, name, key): None if it is missing, or an error message if it must not be read."""


class _Unusable(Exception):
    """An unusable key. The message names members, never values."""


def source_of(entry: PublicKey) -> tuple[str, str, str] | None:
    if entry.value_from is None:
        return None
    if (ref := entry.value_from.config_map_key_ref) is not None:
        return "ConfigMap", ref.name, ref.key
    secret = entry.value_from.secret_key_ref
    return None if secret is None else ("Secret", secret.name, secret.key)


def resolved(identities: Sequence[FederatedIdentity], contents: Contents) -> Identities:
    """Resolve each entry by itself, so that an unusable key delays no change to the others."""
    entries = []
    errors: dict[int, str] = {}

    for index, identity in enumerate(identities):
        try:
            entries.append(_resolved(identity, contents))
        except _Unusable as error:
            entries.append(_without_keys(identity))
            errors[index] = f"spec.federatedIdentities[{index}]{error}"

    if reason := too_many_keys(entries):
        with_keys = (index for index, entry in enumerate(entries) if "publicKeys" in entry)
        errors |= dict.fromkeys(with_keys, f"spec.federatedIdentities: {reason}")

    fault = Fault("PublicKeyError", next(iter(errors.values()))) if errors else None
    return Identities(tuple(entries), frozenset(errors), fault)


def _without_keys(identity: FederatedIdentity) -> JsonObject:
    wire: JsonObject = {"issuer": identity.issuer, "replayProtection": identity.replay_protection}
    return wire | {name: getattr(identity, name) for name in _TEXTS[1:] if getattr(identity, name)}


def _resolved(identity: FederatedIdentity, contents: Contents) -> JsonObject:
    wire = _without_keys(identity)
    entries = identity.public_keys or ()
    if not entries:
        return wire
    if identity.jwks:
        raise _Unusable(": jwks and publicKeys are mutually exclusive")
    keys = [key for at, entry in enumerate(entries) for key in _keys(f".publicKeys[{at}]", entry, contents)]
    if not keys:
        raise _Unusable(
            ".publicKeys: none of the keys exists, and without any Pocket-ID would trust the issuer's own address"
        )
    return {**wire, "publicKeys": keys}


def _keys(path: str, entry: PublicKey, contents: Contents) -> Iterator[JsonObject]:
    source = source_of(entry)
    if source is None:
        yield _public(f"{path}.value", entry.value)
        return
    kind, name, key = source
    text = contents.get(source)
    if isinstance(text, str):
        raise _Unusable(f"{path}: {text}")
    if text is None:
        if not _is_optional(entry):
            raise _Unusable(f"{path}: {kind} {name} has no key {key}, or does not exist; create it or set optional")
        return
    yield from _document(f"{path} ({kind} {name}, key {key})", text)


def _is_optional(entry: PublicKey) -> bool:
    source = entry.value_from
    if source is None:
        return False
    refs = (source.config_map_key_ref, source.secret_key_ref)
    return any(ref is not None and bool(ref.optional) for ref in refs)


def _document(path: str, text: bytes) -> Iterator[JsonObject]:
    """One JWK, or all keys of a JWKS document in order."""
    try:
        found = json.loads(text.decode("utf-8-sig"))
    except ValueError, RecursionError:
        raise _Unusable(f"{path}: is not JSON") from None
    if isinstance(found, dict) and "keys" in found:
        keys = found["keys"]
        if not isinstance(keys, list) or not keys:
            raise _Unusable(f"{path}: is a JWKS document without keys")
        for at, key in enumerate(keys):
            yield _public(f"{path}, keys[{at}]", key)
        return
    yield _public(path, found)


def _public(path: str, key: Any) -> JsonObject:
    """Reject private or symmetric key material. The server validates the rest."""
    if not isinstance(key, dict) or not key:
        raise _Unusable(f"{path}: is not a JWK, which must be a JSON object")
    if private := private_members(key):
        raise _Unusable(
            f"{path}: contains private or symmetric key material ({', '.join(private)}) and was not sent; use the"
            " public key"
        )
    return key


def same_identities(desired: Sequence[JsonObject], existing: Sequence[JsonObject]) -> bool:
    return [_canonical(item) for item in desired] == [_canonical(item) for item in existing]


def held_with_keys(identity: JsonObject, existing: Sequence[JsonObject]) -> JsonObject | None:
    """The server's entry for the same issuer, subject and audience, if it holds keys."""
    return next(
        (item for item in existing if item.get("publicKeys") and _identity_key(item) == _identity_key(identity)), None
    )


def counterpart(declared: Sequence[JsonObject], index: int, existing: Sequence[JsonObject]) -> JsonObject | None:
    """The server's version of a declared entry. Entries with one issuer, subject and audience pair up in order."""
    key = _identity_key(declared[index])
    position = sum(_identity_key(item) == key for item in declared[:index])
    matches = [item for item in existing if _identity_key(item) == key]
    return matches[position] if position < len(matches) else None


def _identity_key(identity: JsonObject) -> tuple[str, ...]:
    return tuple(identity.get(name) or "" for name in _TEXTS[:3])


def _canonical(identity: JsonObject) -> tuple[Any, ...]:
    texts = tuple(identity.get(name) or "" for name in _TEXTS)
    keys = tuple(_known(key) for key in identity.get("publicKeys") or () if isinstance(key, dict))
    return (*texts, bool(identity.get("replayProtection")), keys)


def _known(key: JsonObject) -> tuple[str, ...]:
    return tuple(str(key.get(name) or "").rstrip("=") for name in KNOWN)
