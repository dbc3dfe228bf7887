"""Take the public keys for a grant from a JSON Web Key Set."""

from __future__ import annotations

import json

from osc_lib.exceptions import CommandError

from moorage_auth.transport import Json

_PUBLIC_MEMBERS = ("kid", "kty", "use", "alg", "n", "e", "crv", "x", "y")
_SECRET_MEMBERS = ("d", "k")


def public_keys(content: bytes, source: str) -> list[Json]:
    """Return the signature keys, with only their public members. Errors start with `source` and quote no content."""
    try:
        keys = json.loads(content)["keys"]
    except (LookupError, TypeError, ValueError, RecursionError):
        keys = None
    if not isinstance(keys, list) or not all(isinstance(key, dict) for key in keys):
        raise CommandError(f'{source}: must be a JSON Web Key Set. Supply {{"keys": [...]}} with public keys.')

    if any(member in key for key in keys for member in _SECRET_MEMBERS):
        raise CommandError(f"{source}: contains a private or shared key, so nothing was sent. Supply only public keys.")

    signature_keys = [key for key in keys if key.get("use", "sig") == "sig"]
    if not signature_keys:
        raise CommandError(f"{source}: has no key for signatures. Supply the keys that verify the issuer's tokens.")

    public = [{member: key[member] for member in _PUBLIC_MEMBERS if member in key} for key in signature_keys]

    # kube-apiserver publishes a key once for each file that contains it.
    return [key for position, key in enumerate(public) if key not in public[:position]]
