"""Load an issuer's public key, and verify a signature with it."""

from functools import lru_cache
from typing import Final

from joserfc import jws
from joserfc.errors import JoseError
from joserfc.jwk import ECKey, RSAKey
from joserfc.util import base64_to_int

from .models import PublicKey
from .tokens import MAX_LENGTH

_RSA_BITS: Final = range(2048, 4097)
_RSA_EXPONENT: Final = 65537
"""The only one in use. A huge exponent would make every verification expensive."""


class _Registry(jws.JWSRegistry):
    max_header_length = MAX_LENGTH  # the default is too small for a certificate chain in x5c


_REGISTRIES: Final = {
    algorithm: _Registry(algorithms=[algorithm], strict_check_header=False) for algorithm in ("RS256", "ES256")
}


@lru_cache(maxsize=1024)
def load_key(key: PublicKey) -> ECKey | RSAKey:
    """Raise ValueError, naming the broken rule, unless the key is acceptable."""
    if key.alg not in (None, key.algorithm):
        raise ValueError(f"alg must be {key.algorithm} for a key of type {key.kty}")

    return _load_rsa(key) if key.kty == "RSA" else _load_ec(key)


def _load_rsa(key: PublicKey) -> RSAKey:
    if not (key.n and key.e):
        raise ValueError("an RSA key needs n and e")
    if base64_to_int(key.n).bit_length() not in _RSA_BITS:
        raise ValueError("an RSA key must have 2048 to 4096 bits")
    if base64_to_int(key.e) != _RSA_EXPONENT:
        raise ValueError("an RSA key must have the exponent 65537")

    return RSAKey.import_key({"kty": "RSA", "n": key.n, "e": key.e})


def _load_ec(key: PublicKey) -> ECKey:
    if not (key.crv and key.x and key.y):
        raise ValueError("an EC key needs crv, x and y")

    try:
        return ECKey.import_key({"kty": "EC", "crv": key.crv, "x": key.x, "y": key.y})
    except JoseError, ValueError:
        raise ValueError("x and y must be a point on the curve P-256") from None


def is_signed_by(token: str, key: PublicKey) -> bool:
    """Whether the token has a valid signature from this key.

    The key decides the algorithm. Keys and URLs in the token's header are ignored.
    """
    try:
        jws.deserialize_compact(token, load_key(key), registry=_REGISTRIES[key.algorithm])
    except JoseError, ValueError:
        return False
    return True
