"""Which public keys can verify a workload's token."""

import pytest
from joserfc.util import int_to_base64
from tests.delegation.workloads.harness import Issuer

from moorage.delegation.workloads.keys import is_signed_by, load_key
from moorage.delegation.workloads.models import PublicKey

ISSUERS = {algorithm: Issuer(algorithm=algorithm) for algorithm in ("ES256", "RS256")}


@pytest.fixture(autouse=True)
def empty_cache():
    load_key.cache_clear()


def key(algorithm, **members):
    return PublicKey.model_validate(ISSUERS[algorithm].jwk | members)


def modulus(bits):
    return int_to_base64(2 ** (bits - 1) + 1)


@pytest.mark.parametrize("algorithm", ISSUERS)
@pytest.mark.parametrize("members", [{}, {"alg": None}], ids=["with alg", "without alg"])
def test_key_verifies_only_its_own_signatures(algorithm, members):
    public_key = key(algorithm, **members)

    for name, issuer in ISSUERS.items():
        assert is_signed_by(issuer.token("audience"), public_key) is (name == algorithm)

    signed = ISSUERS[algorithm].token("audience").rpartition(".")[0]
    signature = ISSUERS[algorithm].token("other").rpartition(".")[2]
    assert not is_signed_by(f"{signed}.{signature}", public_key)


UNACCEPTABLE = {
    "RS256 for an EC key": ("ES256", {"alg": "RS256"}, "alg must be ES256"),
    "ES256 for an RSA key": ("RS256", {"alg": "ES256"}, "alg must be RS256"),
    "no modulus": ("RS256", {"n": None}, "needs n and e"),
    "no exponent": ("RS256", {"e": None}, "needs n and e"),
    "a short modulus": ("RS256", {"n": modulus(2047)}, "2048 to 4096 bits"),
    "a long modulus": ("RS256", {"n": modulus(4097)}, "2048 to 4096 bits"),
    "another exponent": ("RS256", {"e": int_to_base64(3)}, "exponent 65537"),
    "no curve": ("ES256", {"crv": None}, "needs crv, x and y"),
    "no x": ("ES256", {"x": None}, "needs crv, x and y"),
    "no y": ("ES256", {"y": None}, "needs crv, x and y"),
    "a point off the curve": ("ES256", {"y": ISSUERS["ES256"].jwk["x"]}, "point on the curve"),
}


@pytest.mark.parametrize(("algorithm", "members", "reason"), UNACCEPTABLE.values(), ids=UNACCEPTABLE)
def test_unacceptable_key_verifies_nothing(algorithm, members, reason):
    with pytest.raises(ValueError, match=reason):
        load_key(key(algorithm, **members))

    assert not is_signed_by(ISSUERS[algorithm].token("audience"), key(algorithm, **members))
