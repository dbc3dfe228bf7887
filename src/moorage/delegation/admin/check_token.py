"""Get a delegated token as a service or a workload would, from a grant that is deleted afterwards."""

import time
import uuid
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from datetime import timedelta
from typing import Final, NamedTuple

from joserfc import jwt
from joserfc.jwk import ECKey
from keystoneauth1.exceptions import ClientException
from keystoneauth1.session import Session

from moorage.core.errors import InputError, MoorageError, RefusedError, TransportError
from moorage.core.meta import JsonObject
from moorage.delegation.clients.models import SERVICE_GRANT
from moorage.delegation.models import utcnow
from moorage.http.tls import client_context, load_client_certificate
from moorage.openstack.clouds.session_tls import use_tls_policy

from .cloud import Cloud
from .service_checks import NAME_OWN_TYPE, Check, Verdict

_LIFETIME: Final = 900
"""Seconds. The grant expires by itself if the command is killed."""
_TIMEOUT: Final = 60
_ISSUER: Final = "urn:moorage:check-services"


class SvidFiles(NamedTuple):
    certificate: str
    key: str
    bundle: str


@contextmanager
def check_token(cloud: Cloud, service: JsonObject, svid: SvidFiles, **fields: object) -> Iterator[str]:
    _check_files(svid)

    request = {"grantee_client_id": service["client_id"], **fields}
    limit = service["max_grant_lifetime"]
    if limit is None or limit > 2 * _LIFETIME:  # otherwise the service's own limit applies
        request["expires_at"] = _expiry()

    with _temporary_grant(cloud, request) as grant:
        yield _redeem(cloud, grant, svid)


@contextmanager
def workload_check_token(cloud: Cloud, **fields: object) -> Iterator[str]:
    """Create a temporary workload grant, and yield a token for it.

    This process acts as the workload's issuer, with a key that exists nowhere else.
    """
    name = f"check-services-{uuid.uuid4().hex[:8]}"
    key = ECKey.generate_key("P-256", {"kid": name})
    grantee = {"name": name, "issuer": _ISSUER, "subject": name, "keys": [key.as_dict(private=False)]}

    with _temporary_grant(cloud, {"grantee_workload": grantee, "expires_at": _expiry(), **fields}) as grant:
        now = int(time.time())
        claims = {"iss": _ISSUER, "sub": name, "aud": grant["links"]["workload"], "iat": now, "exp": now + 60}
        yield cloud.log_in_as_workload(name, jwt.encode({"alg": "ES256", "kid": name}, claims, key))


def try_limited(cloud: Cloud, new_token: Callable[..., AbstractContextManager[str]], check: Check) -> Verdict:
    """Repeat a passed check under a grant for its service alone. A refusal only warns, since other grants work."""
    limited = f"a grant limited to {check.service_type}"
    try:
        with new_token(services=[check.service_type]) as token:
            is_refused = cloud.read(check.url, token).status == 401
    except (ClientException, MoorageError) as error:
        return Verdict("ok", warning=f"could not try {limited}: {error}")

    return Verdict("ok", warning=f"refuses {limited}. {NAME_OWN_TYPE.format(check)}" if is_refused else "")


def _expiry() -> str:
    return (utcnow() + timedelta(seconds=_LIFETIME)).isoformat()


@contextmanager
def _temporary_grant(cloud: Cloud, fields: JsonObject) -> Iterator[JsonObject]:
    request = {"project_id": cloud.project_id(), "description": "Temporary, for `moorage delegation check-services`"}

    grant = cloud.request("POST", "service-grants", body={"service_grant": request | fields})["service_grant"]
    try:
        yield grant
    finally:
        cloud.request("DELETE", "service-grants", grant["id"])


def _check_files(svid: SvidFiles) -> None:
    try:
        load_client_certificate(client_context(cafile=svid.bundle), svid.certificate, svid.key)
    except OSError as error:
        raise InputError(
            ", ".join(svid),
            f"cannot be read as an X.509-SVID, its key and a trust bundle ({error.strerror})",
            "Name the service's PEM files with --svid-cert, --svid-key and --bundle",
        ) from None


def _redeem(cloud: Cloud, grant: JsonObject, svid: SvidFiles) -> str:
    metadata = cloud.request("GET", "oauth2", grant["domain_id"], ".well-known", "openid-configuration")
    url = metadata["mtls_endpoint_aliases"]["token_endpoint"]
    form = {"grant_type": SERVICE_GRANT, "grant_id": grant["id"]}

    session = use_tls_policy(Session(verify=svid.bundle, cert=(svid.certificate, svid.key), timeout=_TIMEOUT))
    try:
        with session.session:
            response = session.post(url, data=form, redirect=False, raise_exc=False, log=False)
        body = response.json()
    except ClientException, ValueError:
        fix = "Run this command on one of the service's hosts, with its current SVID and trust bundle"
        raise TransportError(url, "no response from the delegation service over mutual TLS", fix) from None

    if response.status_code != 200:
        cause = f"the grant was not redeemed: {body.get('error_description')}"
        raise RefusedError(url, cause, "Check that the SVID belongs to the named service")
    return str(body["access_token"])
