"""Fuzz targets. Each returns whether the input was accepted, and raises only if a parser misbehaves."""

import base64
import re
from contextlib import suppress

from moorage.delegation.clients.models import SERVICE_GRANT
from moorage.delegation.errors import ApiError
from moorage.delegation.grants.trusts import parse_reference
from moorage.delegation.spiffe.ids import parse_id
from moorage.delegation.tokens.request import Form, parse_token_request
from moorage.delegation.tokens.signing import claimed_domain
from moorage.delegation.workloads.issuer_keys import parse_key_set
from moorage.delegation.workloads.keys import is_signed_by
from moorage.delegation.workloads.models import PublicKey, WorkloadId
from moorage.delegation.workloads.tokens import parse_token

SPIFFE_ID = re.compile(r"spiffe://[a-z0-9._-]{1,255}(/(?!\.\.?(/|\Z))[A-Za-z0-9._-]+)+")
# The base point of P-256.
KEY = PublicKey(
    kid="k",
    kty="EC",
    crv="P-256",
    x="axfR8uEsQkf4vOblY6RA8ncDfYEt6zOg9KE5RdiYwpY",
    y="T-NC4v4af5uO5-tKfA-eFivOM1drMV7Oy7ZAaDe_UfU",
)


def spiffe_id(data):
    text = data.decode(errors="replace")
    try:
        accepted = str(parse_id(text)) == text
    except ValueError:
        accepted = False
    assert accepted == bool(SPIFFE_ID.fullmatch(text) and len(text) <= 2048)
    return accepted


def form(data):
    try:
        request = parse_token_request(Form(data))
    except ApiError:
        return False
    assert "/" not in getattr(request, "grant_id", "")
    assert not any(":" in name for name in request.audience)
    return True


def compact(data):
    """Encode `header|payload|signature` as a JWS, so that mutations reach the JSON inside."""
    return b".".join(base64.urlsafe_b64encode(part).rstrip(b"=") for part in data.split(b"|")).decode()


def token(data):
    domains = [claimed_domain(text, "issuer/") for text in (compact(data), data.decode(errors="surrogateescape"))]
    assert not any("/" in domain for domain in domains if domain)
    return any(domains)


def trust_id(data):
    text = data.decode(errors="replace")
    try:
        reference = parse_reference(text)
    except ApiError:
        return False
    assert (reference is None) != text.startswith("sg.")
    assert reference is None or (str(reference) == text and "/" not in text)
    return reference is not None


def workload_token(data):
    parsed = parse_token(compact(data))
    if parsed is None:
        return False

    assert not is_signed_by(parsed.text, KEY)
    assert any(parsed.problems("another audience", 3600, 0))
    assert all(isinstance(value, str) for value in parsed.audit_details().values())
    return True


def workload_id(data):
    text = data.decode(errors="replace")
    workload = WorkloadId.from_credential_id(text)
    assert workload is None or (text == "workload.{}.{}".format(*workload) and "/" not in text)
    return workload is not None


def key_set(data):
    with suppress(ValueError):
        return bool(parse_key_set(data))
    return False


TARGETS = {
    "workload_token": (
        workload_token,
        b'{"alg":"ES256","kid":"k"}|{"iss":"i","sub":"s","aud":["a"],"iat":1,"exp":2,"kubernetes.io":{"pod":{}}}|'
        + b"s" * 64,
    ),
    "workload_id": (workload_id, b"workload.0123456789abcdef0123456789abcdef.csi"),
    "key_set": (key_set, b'{"keys":[%s]}' % KEY.to_bytes()),
    "trust_id": (trust_id, b"sg.0123456789abcdef0123456789abcdef.default"),
    "spiffe_id": (spiffe_id, b"spiffe://cloud.test/service/heat"),
    "form": (form, f"grant_type={SERVICE_GRANT}&grant_id=a1&audience=image&scope=a+b".encode()),
    "token": (token, b'{"alg":"ES256","kid":"k"}|{"iss":"issuer/default"}|signature'),
}
