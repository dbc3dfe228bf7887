"""A workload's name, and the description of the tokens that a grant to it accepts."""

import re
from typing import Annotated, Any, Final, Literal, NamedTuple, Self

from pydantic import AfterValidator, ConfigDict, Field, model_serializer, model_validator

from moorage.delegation.models import ID_PATTERN, Name, Record, RequestBody

NAME_PATTERN: Final = r"[a-z0-9][a-z0-9_-]{0,62}"
CREDENTIAL_PREFIX: Final = "workload."
MAX_KEYS: Final = 5
MAX_CLAIMS: Final = 16
_CREDENTIAL_ID: Final = re.compile(rf"{re.escape(CREDENTIAL_PREFIX)}({ID_PATTERN})\.({NAME_PATTERN})")
_PRIVATE_MEMBERS: Final = frozenset({"d", "p", "q", "dp", "dq", "qi", "oth", "k"})


def _literal(text: str) -> str:
    if not text.isprintable() or text != text.strip():
        raise ValueError("must not contain control or invisible characters, or start or end with a space")
    if "*" in text:
        raise ValueError(
            "is matched exactly, so it cannot contain *; copy the value from a token. For release tags, use a subject"
            " without the tag and the claim ref_protected=true, as under Tags in docs/delegation/ci.md"
        )
    return text


WorkloadName = Annotated[str, Field(pattern=f"^{NAME_PATTERN}$")]
ExactValue = Annotated[str, Field(min_length=1, max_length=1024), AfterValidator(_literal)]
Base64Url = Annotated[str, Field(pattern=r"^[A-Za-z0-9_-]+$", max_length=700)]


class WorkloadId(NamedTuple):
    """Clients name a workload, not one of its grants."""

    project_id: str
    name: str

    def __str__(self) -> str:
        return f"{self.project_id}/{self.name}"

    @classmethod
    def from_credential_id(cls, text: str) -> Self | None:
        match = _CREDENTIAL_ID.fullmatch(text)
        return cls(*match.groups()) if match else None

    def url(self, public_endpoint: str) -> str:
        """The only audience that the workload's tokens may have."""
        return f"{public_endpoint}/v4/workloads/{self}"


class PublicKey(Record):
    """A JSON Web Key for signatures: RSA of 2048 to 4096 bits, or P-256. Other members are dropped."""

    model_config = ConfigDict(strict=True)

    kid: Name
    kty: Literal["RSA", "EC"]
    use: Literal["sig"] | None = None
    alg: Literal["RS256", "ES256"] | None = None
    n: Base64Url | None = None
    e: Base64Url | None = None
    crv: Literal["P-256"] | None = None
    x: Base64Url | None = None
    y: Base64Url | None = None

    @model_validator(mode="before")
    @classmethod
    def _refuse_private_key(cls, value: object) -> object:
        if isinstance(value, dict) and not _PRIVATE_MEMBERS.isdisjoint(value):
            raise ValueError("is a private or shared key; replace it, and send only the new public key")
        return value

    @model_serializer(mode="wrap")
    def _omit_unset(self, handler: Any):  # type: ignore[no-untyped-def]  # an annotation would replace the schema
        return {name: value for name, value in handler(self).items() if value is not None}

    @property
    def algorithm(self) -> str:
        return "RS256" if self.kty == "RSA" else "ES256"


class WorkloadRequest(RequestBody):
    name: WorkloadName
    """Names the workload within its project. Up to five enabled grants can share a name."""
    issuer: ExactValue
    """The token's `iss`, the name of an issuer that the cloud lists, or `spiffe` for the cloud's JWT-SVIDs."""
    subject: ExactValue
    """The token's `sub`."""
    claims: Annotated[dict[Name, ExactValue], Field(max_length=MAX_CLAIMS)] = Field(default_factory=dict)
    """Further top-level claims that the token must have."""
    keys: Annotated[tuple[PublicKey, ...], Field(max_length=MAX_KEYS)] = ()
    """The public keys of an issuer that the cloud does not list, such as a Kubernetes cluster."""
    any_ref: bool = Field(default=False, exclude=True)
    """Accept a GitHub or GitLab job on any branch or tag. Otherwise the subject or a claim must name one, or the claim
    `ref_protected` must be `true`."""


class WorkloadGrantee(Record):
    type: Literal["workload"] = "workload"
    name: str
    issuer: str
    subject: str
    claims: dict[str, str]
    keys: tuple[PublicKey, ...]
