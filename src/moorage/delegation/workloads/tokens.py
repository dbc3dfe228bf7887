"""Read the token that a workload presents, and check its claims. Signatures are verified elsewhere."""

import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Final

from joserfc.util import urlsafe_b64decode
from pydantic import BaseModel, FiniteFloat, ValidationError

from moorage.core.meta import JsonObject, value_at
from moorage.delegation.config import MAX_CLOCK_SKEW
from moorage.delegation.errors import describe

from .models import WorkloadGrantee

MAX_LENGTH: Final = 16 * 1024
_COMPACT: Final = re.compile(r"([\w-]+)\.([\w-]+)\.[\w-]+", re.ASCII)
_MAX_AUDITED_LENGTH: Final = 255
_AUDITED_CLAIMS: Final = {
    "jti": ("jti",),
    "pod": ("kubernetes.io", "pod", "name"),
    "pod_uid": ("kubernetes.io", "pod", "uid"),
    "run_id": ("run_id",),
    "run_attempt": ("run_attempt",),
    "pipeline_id": ("pipeline_id",),
    "job_id": ("job_id",),
}
"""The claims that identify one token, and the pod, GitHub run or GitLab job that got it."""


class _Header(BaseModel, strict=True):
    kid: str
    crit: None = None
    """No extension is understood."""


class _Payload(BaseModel, strict=True, extra="allow"):
    sub: str
    iss: str = ""


class _Validity(BaseModel, strict=True):
    aud: str | list[str]
    iat: FiniteFloat
    exp: FiniteFloat
    nbf: FiniteFloat = 0


@dataclass(frozen=True, slots=True)
class WorkloadToken:
    """Its fields are only what the sender claims, until the signature is verified."""

    text: str = field(repr=False)
    key_id: str
    issuer: str
    subject: str
    claims: JsonObject = field(repr=False)

    def has_claims_of(self, grantee: WorkloadGrantee) -> bool:
        return not self.differing_claims(grantee)

    def differing_claims(self, grantee: WorkloadGrantee) -> dict[str, str]:
        """Return the grant's value of each claim that the token does not match, including the subject."""
        required = {"sub": grantee.subject, **grantee.claims}
        return {name: text for name, text in required.items() if _text(self.claims.get(name)) != text}

    def problems(self, audience: str, max_lifetime: int, now: float) -> Iterator[str]:
        """Yield the rules for OIDC tokens that this one breaks."""
        try:
            validity = _Validity.model_validate(self.claims)
        except ValidationError as error:
            yield describe(error)
            return

        if validity.aud not in (audience, [audience]):
            yield f"aud: must be {audience} alone"
        if validity.exp <= now - MAX_CLOCK_SKEW:
            yield "exp: has passed"
        if max(validity.iat, validity.nbf) > now + MAX_CLOCK_SKEW:
            yield "iat or nbf: is in the future"
        if not 0 < validity.exp - validity.iat <= max_lifetime:
            yield (
                f"exp: must be within {max_lifetime} seconds after iat, not {validity.exp - validity.iat:.0f};"
                " lower the job's timeout or the pod's expirationSeconds"
            )
        if self.claims.get("event_name") == "pull_request_target":
            yield "event_name: pull_request_target is refused, because anyone who opens a pull request starts it"

    def audit_details(self) -> JsonObject:
        found = {name: _text(value_at(self.claims, *path)) for name, path in _AUDITED_CLAIMS.items()}
        identifiers = {name: text[:_MAX_AUDITED_LENGTH] for name, text in found.items() if text}
        return {"key_id": self.key_id, **identifiers}


def parse_token(text: str) -> WorkloadToken | None:
    """Return None unless the text is a signed JWT of an acceptable size, with a subject and a key ID."""
    if len(text) > MAX_LENGTH or not (parts := _COMPACT.fullmatch(text.strip())):
        return None

    try:
        header = _Header.model_validate_json(urlsafe_b64decode(parts[1].encode()))
        payload = _Payload.model_validate_json(urlsafe_b64decode(parts[2].encode()))
    except ValueError:
        return None

    return WorkloadToken(parts[0], header.kid, payload.iss, payload.sub, dict(payload))


def _text(value: object) -> str | None:
    """A claim's value as text, or None unless it is a string, an integer or a boolean.

    Issuers write numbers and booleans with or without quotes.
    """
    if isinstance(value, bool):
        return "true" if value else "false"
    return str(value) if type(value) in (str, int) else None
