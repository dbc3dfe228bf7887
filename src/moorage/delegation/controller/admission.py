"""Defaulting and validation beyond the schema. Rules that depend on the server's configuration are left to it."""

import re
from collections.abc import Iterator
from functools import partial
from typing import Final

from moorage.core.names import dns1123_subdomain
from moorage.delegation.models import is_plain_text
from moorage.delegation.spiffe.ids import parse_pattern
from moorage.runtime.validation import validate_model, with_defaults
from moorage.schema.fielderror import FieldError, forbidden, invalid, required
from moorage.schema.review import Admission, Review, Verdict

from .types import ADOPT, KIND, DelegatableService, Spec

_UUID: Final = re.compile(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}")


def validate(review: Review) -> Verdict:
    return validate_model(
        KIND,
        review,
        lambda service: [*_check_names(service), *_check_ids(service.spec), *_check_exchange(service.spec)],
    )


def _check_names(service: DelegatableService) -> Iterator[FieldError]:
    spec = service.spec
    for rule in dns1123_subdomain(spec.credentials_secret_ref.name):
        yield invalid("spec.credentialsSecretRef.name", spec.credentials_secret_ref.name, rule)

    rule = "must not contain control or invisible characters; remove them"
    if not is_plain_text(spec.display_name or ""):
        yield invalid("spec.displayName", spec.display_name, rule)
    for index, role in enumerate(spec.max_roles or ()):
        if not role.isprintable():
            yield invalid(f"spec.maxRoles[{index}]", role, rule)

    adopted = service.metadata.annotations.get(ADOPT)
    if adopted is not None and not _UUID.fullmatch(adopted):
        rule = "must be the ID of the client to adopt; see `moorage delegation client list`"
        yield invalid(f"metadata.annotations[{ADOPT}]", adopted, rule)


def _check_ids(spec: Spec) -> Iterator[FieldError]:
    trust_domains = set()
    for index, text in enumerate(spec.spiffe_ids):
        try:
            trust_domains.add(parse_pattern(text).trust_domain)
        except ValueError as error:
            yield invalid(
                f"spec.spiffeIDs[{index}]", text, f"{error}; write it like spiffe://cloud.example/service/heat"
            )
    if len(trust_domains) > 1:
        yield forbidden("spec.spiffeIDs", "must all be in one trust domain; use the delegation service's")


def _check_exchange(spec: Spec) -> Iterator[FieldError]:
    if spec.on_behalf_of and spec.auth_method != "X509SVID":
        yield forbidden("spec.onBehalfOf", "requires authMethod X509SVID; turn it off or use that method")
    if spec.on_behalf_of and spec.max_operation_lifetime_seconds is None:
        yield required("spec.maxOperationLifetimeSeconds", "onBehalfOf needs a time limit; set one, such as 21600")


ADMISSION: Final = Admission(KIND, partial(with_defaults, KIND), validate, meets=lambda _obj: ())
