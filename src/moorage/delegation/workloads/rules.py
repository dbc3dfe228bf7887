"""Pure decisions about which workloads the configuration accepts. Creation, login and validation share them."""

from typing import Final, Literal

from moorage.delegation.config import (
    DEFAULT_WORKLOAD_TOKEN_LIFETIME,
    ISSUER_PRESETS,
    SPIFFE_ISSUER_NAME,
    Config,
    WorkloadOptions,
)
from moorage.delegation.errors import invalid_request
from moorage.delegation.identity.models import Roles
from moorage.delegation.spiffe.ids import parse_id

from .keys import load_key
from .models import WorkloadGrantee, WorkloadRequest

MAX_GRANTS_PER_NAME: Final = 5
_REF_CLAIMS: Final = ("ref", "ref_path", "workflow_ref")
"""These name the branch or tag of the job itself. `job_workflow_ref` names that of a called workflow."""
_NESTED_CLAIM: Final = "kubernetes.io"
_REGISTERED_CLAIMS: Final = ("iss", "sub", "aud", "exp", "iat", "nbf", "jti")


def build_grantee(request: WorkloadRequest, config: Config) -> WorkloadGrantee:
    """Raise `invalid_request` unless a grant to this workload may be created."""
    if not config.workloads.enabled:
        raise invalid_request(
            "grantee_workload: grants to workloads are turned off in this cloud (workloads.max_roles)"
        )

    grantee = WorkloadGrantee(
        name=request.name,
        issuer=resolve_issuer(request.issuer, config),
        subject=request.subject,
        claims=request.claims,
        keys=request.keys,
    )
    if problem := _issuer_problem(grantee, config) or _claims_problem(grantee) or _keys_problem(grantee):
        raise invalid_request(f"grantee_workload.{problem}")

    if accepts_any_ref(grantee, config) and not request.any_ref:
        raise invalid_request(
            "grantee_workload.claims: the grant names no branch or tag, so anyone who can push could use it; add the"
            " claim ref or ref_protected=true, or set any_ref (--any-ref) to accept every branch"
        )
    return grantee


def accepts_any_ref(grantee: WorkloadGrantee, config: Config) -> bool:
    """Whether a grant to a GitHub or GitLab job matches the jobs of unprotected branches that it does not name."""
    listed = config.listed_issuer(grantee.issuer)
    if listed is None or listed.preset is None:
        return False

    # A subject is a list of NAME:VALUE pairs, and both platforms let a repository choose the names.
    names = {*grantee.claims, *grantee.subject.split(":")[:-1:2]}
    return names.isdisjoint(_REF_CLAIMS) and grantee.claims.get("ref_protected") != "true"


def paused_reason(grantee: WorkloadGrantee, config: Config) -> Literal["workloads_off", "issuer_not_accepted"] | None:
    """Return the setting that keeps an existing grant from being used."""
    if not config.workloads.enabled:
        return "workloads_off"
    return "issuer_not_accepted" if _issuer_problem(grantee, config) else None


def max_token_lifetime(issuer: str, config: Config) -> int:
    listed = config.listed_issuer(issuer)
    return listed.max_token_lifetime if listed else DEFAULT_WORKLOAD_TOKEN_LIFETIME


def within_ceiling(roles: Roles, options: WorkloadOptions) -> Roles:
    """The roles that are within the ceiling for workloads. As in oslo.policy, names are compared in any case."""
    allowed = {name.lower() for name in options.max_roles}
    return {id: name for id, name in roles.items() if name.lower() in allowed}


def svid_issuer(config: Config) -> str | None:
    """The issuer that stands for the cloud's own trust domain in a grant."""
    return f"spiffe://{config.spiffe.trust_domain}" if config.spiffe else None


def is_svid_subject(subject: str, config: Config) -> bool:
    issuer = svid_issuer(config)
    return issuer is not None and subject.startswith(f"{issuer}/")


def resolve_issuer(name: str, config: Config) -> str:
    if name == SPIFFE_ISSUER_NAME:
        return svid_issuer(config) or name
    return config.workload_issuer[name].url if name in config.workload_issuer else name


def _issuer_problem(grantee: WorkloadGrantee, config: Config) -> str | None:
    if grantee.issuer == svid_issuer(config) or is_svid_subject(grantee.subject, config):
        return _svid_problem(grantee, config)
    if grantee.keys:
        return _uploaded_keys_problem(grantee, config)

    listed = config.listed_issuer(grantee.issuer)
    if listed is None:
        names = [*config.workload_issuer, *([SPIFFE_ISSUER_NAME] if config.spiffe else [])]
        fix = "ask an administrator to list it"
        if config.workloads.uploaded_keys:
            fix += ", or send its public keys if it does not rotate them by itself"
        return f"issuer: is not one that this cloud lists ({', '.join(names) or 'none'}); {fix}"

    for name in listed.numeric_claims:
        if not grantee.claims.get(name, "").isdecimal():
            return f"claims: this issuer needs the numeric {name}, because a name can pass to another owner; add it"
    for name in listed.required_claims:
        if name not in grantee.claims:
            return f"claims: this issuer needs {name}; add it"
    return None


def _svid_problem(grantee: WorkloadGrantee, config: Config) -> str | None:
    if grantee.issuer != svid_issuer(config):
        return f"issuer: must be {SPIFFE_ISSUER_NAME} for a subject in this cloud's trust domain"
    if not is_svid_subject(grantee.subject, config):
        return f"subject: must be a SPIFFE ID that starts with {grantee.issuer}/"
    if grantee.claims or grantee.keys:
        return f"{'claims' if grantee.claims else 'keys'}: a grant for a JWT-SVID takes none; leave them out"

    try:
        parse_id(grantee.subject)
    except ValueError as error:
        return f"subject: {error}"
    return None


def _uploaded_keys_problem(grantee: WorkloadGrantee, config: Config) -> str | None:
    if not config.workloads.uploaded_keys:
        return "keys: this cloud accepts only the issuers that it lists (workloads.uploaded_keys); leave them out"

    # Otherwise a grant could skip a shared issuer's required claims, or pose as that issuer in the audit log.
    shared = [issuer.url for issuer in config.workload_issuer.values() if not issuer.uploaded_keys]
    shared += [preset.url for preset in ISSUER_PRESETS.values()]
    if grantee.issuer.lower().rstrip("/") in (url.lower().rstrip("/") for url in shared):
        return "keys: the cloud fetches a shared issuer's keys itself, once an administrator lists it; leave them out"
    return None


def _claims_problem(grantee: WorkloadGrantee) -> str | None:
    if any(name.startswith(_NESTED_CLAIM) for name in grantee.claims):
        return f"claims: only top-level values match, and {_NESTED_CLAIM} is an object; rely on the subject instead"

    registered = [name for name in _REGISTERED_CLAIMS if name in grantee.claims]
    return f"claims: {registered[0]} has a rule of its own; leave it out" if registered else None


def _keys_problem(grantee: WorkloadGrantee) -> str | None:
    if len({key.kid for key in grantee.keys}) < len(grantee.keys):
        return "keys: each needs a kid of its own; remove the duplicate"

    for position, key in enumerate(grantee.keys):
        try:
            load_key(key)
        except ValueError as error:
            return f"keys.{position}: {error}"
    return None
