import hmac
import json
import time

import pytest
from cryptography.hazmat.primitives.asymmetric.ec import SECP256R1
from joserfc import jws
from joserfc.jwk import ECKey, RSAKey
from joserfc.util import urlsafe_b64decode, urlsafe_b64encode
from structlog.testing import capture_logs

from moorage.delegation.errors import ApiError
from moorage.delegation.spiffe.assertions import MAX_LENGTH, verify_assertion

HEAT = "spiffe://td/heat"
URL = "https://delegation.test/v4/oauth2/default/token"


async def verify(text, bundles, now=None, **options):
    return await verify_assertion(text, [URL], bundles, bundles.options.model_copy(update=options), now or time.time())


async def refused(*arguments, **options):
    with pytest.raises(ApiError) as caught:
        await verify(*arguments, **options)
    assert (caught.value.status, caught.value.code) == (401, "invalid_client")
    return str(caught.value)


def payload(ca):
    return jws.extract_compact(ca.jwt_svid(HEAT, URL).encode()).payload


@pytest.mark.parametrize("audience", [URL, [URL]])
async def test_valid_assertion(ca, bundles, audience):
    assertion = await verify(ca.jwt_svid(HEAT, audience, iss="anything"), bundles)
    assert (str(assertion.spiffe_id), assertion.expires_at - assertion.issued_at) == (HEAT, 300)


@pytest.mark.parametrize("alg", ["ES384", "RS256", "PS512"])
async def test_new_key_of_another_algorithm_is_found(ca, bundles, alg):
    key = ECKey.generate_key("P-384") if alg == "ES384" else RSAKey.generate_key()
    jwk = key.as_dict(private=False) | {"use": "jwt-svid", "kid": "new"}
    bundles.options.bundle_file.write_text(json.dumps({"keys": [jwk]}))
    await verify(jws.serialize_compact({"alg": alg, "kid": "new"}, payload(ca), key, [alg]), bundles)
    await refused(ca.jwt_svid(HEAT, URL), bundles)


@pytest.mark.case("T45")
@pytest.mark.case("B65")
@pytest.mark.parametrize(
    "audience",
    [
        None,
        [],
        "",
        [[URL]],
        {URL: 1},
        f"{URL}/",
        URL.upper(),
        URL.removesuffix("/token"),
        URL.replace("https", "http"),
        URL.replace("default", "other"),
    ],
)
async def test_audience_must_be_exact(ca, bundles, audience):
    assert "aud" in await refused(ca.jwt_svid(HEAT, audience), bundles)


@pytest.mark.case("T46")
async def test_several_audiences_can_be_refused(ca, bundles):
    text = ca.jwt_svid(HEAT, [URL, "other"])
    await verify(text, bundles)
    await refused(text, bundles, assertion_single_audience=True)
    await verify(ca.jwt_svid(HEAT, [URL]), bundles, assertion_single_audience=True)


@pytest.mark.case("T47")
@pytest.mark.case("T94")
@pytest.mark.parametrize(
    ("iat", "exp", "outcome"),
    [
        (0, 300, verify),
        (0, 301, refused),
        (0, 1, verify),
        (0, 0, refused),
        (60, 90, verify),
        (61, 90, refused),
        (-90, -59, verify),
        (-90, -60, refused),
        (-90, -61, refused),
    ],
)
async def test_lifetime_and_clock_skew(ca, bundles, iat, exp, outcome):
    now = int(time.time())
    await outcome(ca.jwt_svid(HEAT, URL, iat=now + iat, exp=now + exp), bundles, now)


@pytest.mark.case("T07")
@pytest.mark.case("B65")
@pytest.mark.parametrize(
    ("claim", "values"),
    [
        ("iat", [None, True, "1", float("nan")]),
        ("exp", [None, float("inf"), 10**400]),
        ("nbf", [10**12]),
        ("iss", [1]),
        ("jti", ["", 1, "x" * 129]),
        ("sub", [None, "spiffe://other/heat", "spiffe://td/*", "spiffe://td/a/../heat", f"{HEAT}/"]),
    ],
)
async def test_invalid_claim_is_named(ca, bundles, claim, values):
    for value in values:
        assert claim in await refused(ca.jwt_svid(HEAT, URL, **{claim: value}), bundles)


@pytest.mark.case("T48")
async def test_only_jwt_authorities_of_the_bundle_can_sign(ca, other_ca, bundles):
    for key in (other_ca.jwt_key, ca.ca_key):
        for kid in (key.thumbprint(), ca.jwt_key.thumbprint()):
            await refused(jws.serialize_compact({"alg": "ES256", "kid": kid}, payload(ca), key), bundles)


@pytest.mark.case("T49")
@pytest.mark.parametrize("alg", ["none", "HS256", "RS256", "ES384", ["ES256"]])
async def test_algorithm_confusion(ca, bundles, alg):
    header = json.dumps({"alg": alg, "kid": ca.jwt_key.thumbprint()}).encode()
    signed = urlsafe_b64encode(header) + b"." + urlsafe_b64encode(payload(ca))
    for signature in (b"", hmac.digest(ca.jwt_key.as_pem(private=False), signed, "sha256")):
        await refused((signed + b"." + urlsafe_b64encode(signature)).decode(), bundles)


@pytest.mark.case("T49")
@pytest.mark.parametrize(
    "extra", [{"jwk": {"kty": "EC"}}, {"jku": URL}, {"x5u": URL}, {"crit": ["kid"]}, {"typ": "at+jwt"}]
)
async def test_unexpected_header_is_refused_despite_a_good_signature(ca, bundles, extra):
    header = {"alg": "ES256", "kid": ca.jwt_key.thumbprint()} | extra
    await refused(jws.serialize_compact(header, payload(ca), ca.jwt_key), bundles)


async def test_malformed_or_oversized_text(ca, bundles):
    for text in (
        "",
        "a.b.c",
        "W10.e30.AA",
        "\ud800",
        ca.jwt_svid(HEAT, URL) + "\n",
        ca.jwt_svid(HEAT, URL, x="x" * 8192),
    ):
        await refused(text, bundles)


async def test_size_limit(ca, bundles):
    texts = (ca.jwt_svid(HEAT, URL, x="x" * padding) for padding in range(5800, 5900))
    by_length = {len(text): text for text in texts}

    await verify(by_length[MAX_LENGTH], bundles)
    longer = min(length for length in by_length if length > MAX_LENGTH)
    assert await refused(by_length[longer], bundles) == "client authentication failed"


@pytest.mark.case("T50")
@pytest.mark.case("B66")
async def test_missing_jti_names_the_spire_setting(ca, bundles):
    with capture_logs() as logs:
        assert "jwtSVIDIncludeJTI" in await refused(ca.jwt_svid(HEAT, URL, jti=None), bundles)
    assert "jwtSVIDIncludeJTI" in logs[0]["reason"]


async def test_replay_id_depends_on_subject_and_jti(ca, bundles):
    async def replay_id(subject, **claims):
        return (await verify(ca.jwt_svid(subject, URL, **claims), bundles)).replay_id

    first = await replay_id(HEAT, jti="1")
    assert first == await replay_id(HEAT, jti="1", iss="other")
    assert first not in (await replay_id(HEAT, jti="2"), await replay_id(f"{HEAT}2", jti="1"))


async def test_hash_fallback_tells_assertions_apart(ca, bundles):
    texts = [ca.jwt_svid(subject, URL, jti=None) for subject in (HEAT, f"{HEAT}2")]
    first, second = [await verify(text, bundles, assertion_jti="hash_fallback") for text in texts]
    assert first.replay_id != second.replay_id


async def test_hash_fallback_ignores_the_malleable_signature(ca, bundles):
    text = ca.jwt_svid(HEAT, URL, jti=None)
    signed, _, signature = text.rpartition(".")
    raw = urlsafe_b64decode(signature.encode())
    mirrored = raw[:32] + (SECP256R1().group_order - int.from_bytes(raw[32:])).to_bytes(32)
    twin = await verify(f"{signed}.{urlsafe_b64encode(mirrored).decode()}", bundles, assertion_jti="hash_fallback")
    assert twin == await verify(text, bundles, assertion_jti="hash_fallback")
