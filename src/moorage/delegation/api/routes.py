"""The route table, from which both the router and the OpenAPI document are built."""

from collections.abc import Awaitable, Callable
from dataclasses import dataclass, replace
from typing import Any, Final, Literal
from urllib.parse import urlsplit

from aiohttp import web

from moorage.delegation.clients.models import (
    Client,
    ClientCreateBody,
    ClientQuery,
    ClientUpdateBody,
    DelegatableService,
    DelegatableServiceQuery,
)
from moorage.delegation.context import Context
from moorage.delegation.grants.models import GrantCreateBody, GrantQuery
from moorage.delegation.grants.trusts import TrustCreateBody
from moorage.delegation.models import ID_PATTERN, SERVICE_TYPE_PATTERN, Record
from moorage.delegation.tokens.operations import OperationRevocationBody
from moorage.delegation.tokens.revocation_list import RevocationQuery
from moorage.delegation.tokens.rotation import ConfirmBody, KeyStatus, RotateBody
from moorage.delegation.workloads.comparison import Comparison, ComparisonBody
from moorage.delegation.workloads.models import NAME_PATTERN

from . import clients, ec2, facade, grants, health, keys, passthrough, tokens, trusts, workloads


@dataclass(frozen=True, slots=True)
class Route:
    method: str
    path: str
    handler: Callable[[Context, web.Request], Awaitable[web.Response]]
    auth: Literal["none", "token", "token or SVID", "SVID", "client"] = "token"
    """`client` marks the OAuth2 endpoints, which take forms and return RFC 6749 errors."""
    status: int = 200
    body: type[Record] | None = None
    query: type[Record] | None = None
    result: tuple[str, Any] | None = None
    """The name and type of the response's main member."""


PATH_PARAMETERS: Final = {
    "domain_id": ID_PATTERN,
    "provider_id": ID_PATTERN,
    "grant_id": ID_PATTERN,
    "project_id": ID_PATTERN,
    "workload_name": NAME_PATTERN,
    "access": ID_PATTERN,
    "user_id": "[^/]{1,255}",
    "trust_id": "[^/]{1,255}",
    "service_type": SERVICE_TYPE_PATTERN,
    "rest": "(?s:.{1,2048})",
}

WELL_KNOWN: Final = "/.well-known/oauth-authorization-server"
_DOMAIN: Final = "/v4/oauth2/{domain_id}"
_CLIENTS: Final = _DOMAIN + "/clients"
_GRANTS: Final = "/v4/service-grants"
_WORKLOAD: Final = "/v4/workloads/{project_id}/{workload_name}"
_EC2: Final = "/v3/users/{user_id}/credentials/OS-EC2"
_TRUSTS: Final = "/services/{service_type}/v3/OS-TRUST/trusts"
_GRANT: Final = ("service_grant", grants.Grant)
_CLIENT: Final = ("oauth2_client", Client)
_KEY: Final = ("signing_key", KeyStatus)

HEALTH: Final = (
    Route("GET", "/healthz", health.liveness, "none"),
    Route("GET", "/readyz", health.readiness, "none"),
    Route("GET", "/readyz/all", health.full_readiness, "none"),
    Route("GET", "/readyz/node", health.node_readiness, "none"),
)
MONITORING: Final = (*HEALTH, Route("GET", "/metrics", health.metrics, "none"))
_FACADE: Final = (
    Route("GET", "/", facade.list_versions, "none", status=300),
    Route("GET", "/v3", facade.show_version, "none"),
    Route("GET", "/v3/auth/tokens", facade.validate_token),
    Route("POST", "/v3/auth/tokens", facade.log_in, "none", status=201),
)
API: Final = (
    Route("POST", _DOMAIN + "/token", tokens.issue_token, "client"),
    Route("POST", _DOMAIN + "/introspect", tokens.introspect, "client"),
    Route("GET", _DOMAIN + "/.well-known/openid-configuration", keys.discovery, "none"),
    Route("GET", WELL_KNOWN + _DOMAIN, keys.server_metadata, "none"),
    Route("GET", _DOMAIN + "/jwks", keys.jwks, "none"),
    Route("GET", _DOMAIN + "/jwks/revocation", keys.revoked_tokens, "none", query=RevocationQuery),
    Route("POST", _DOMAIN + "/ensure-signing-key", keys.ensure_key, result=_KEY),
    Route("POST", _DOMAIN + "/rotate-signing-key", keys.rotate_key, body=RotateBody, result=_KEY),
    Route("POST", _DOMAIN + "/confirm-rotate-signing-key", keys.confirm_rotation, body=ConfirmBody, result=_KEY),
    Route("POST", _CLIENTS, clients.create_client, status=201, body=ClientCreateBody, result=_CLIENT),
    Route("GET", _CLIENTS, clients.list_clients, query=ClientQuery, result=("oauth2_clients", list[Client])),
    Route("GET", _CLIENTS + "/{provider_id}", clients.show_client, result=_CLIENT),
    Route("PUT", _CLIENTS + "/{provider_id}", clients.update_client, body=ClientUpdateBody, result=_CLIENT),
    Route("DELETE", _CLIENTS + "/{provider_id}", clients.delete_client, status=204),
    Route(
        "GET",
        "/v4/delegatable-services",
        clients.list_delegatable_services,
        query=DelegatableServiceQuery,
        result=("delegatable_services", list[DelegatableService]),
    ),
    Route("GET", "/v4/self", clients.show_own_client, "SVID", result=("client", clients.OwnClient)),
    Route("POST", _GRANTS, grants.create_grant, status=201, body=GrantCreateBody, result=_GRANT),
    Route("GET", _GRANTS, grants.list_grants, query=GrantQuery, result=("service_grants", list[grants.Grant])),
    Route("GET", _GRANTS + "/{grant_id}", grants.show_grant, "token or SVID", result=_GRANT),
    Route("DELETE", _GRANTS + "/{grant_id}", grants.delete_grant, "token or SVID", status=204),
    Route("DELETE", _WORKLOAD, workloads.delete_workload, status=204),
    Route("POST", _WORKLOAD + "/compare", grants.compare_token, body=ComparisonBody, result=("comparison", Comparison)),
    Route("POST", "/v4/operation-revocations", tokens.revoke_operations, status=204, body=OperationRevocationBody),
    *_FACADE,
    *(replace(route, path="/services/{service_type}" + route.path.rstrip("/")) for route in _FACADE),
    Route("POST", _TRUSTS, trusts.create_trust, status=201, body=TrustCreateBody),
    Route("DELETE", _TRUSTS + "/{trust_id}", trusts.delete_trust, "token or SVID", status=204),
    Route("POST", _EC2, ec2.create_ec2_credential, status=201, body=ec2.CredentialBody),
    Route("GET", _EC2, ec2.list_ec2_credentials),
    Route("DELETE", _EC2 + "/{access}", ec2.delete_ec2_credential, status=204),
    Route("POST", "/v3/ec2tokens", ec2.authenticate_ec2, body=ec2.SignedRequestBody),
    Route("POST", "/v3/s3tokens", ec2.authenticate_s3, body=ec2.SignedRequestBody),
    *HEALTH,
)


def metadata_routes(public_endpoint: str) -> list[Route]:
    """The additional metadata route that is needed if the public endpoint has a path.

    RFC 8414 puts the path of the endpoint after the well-known name, where a proxy does not remove it.
    """
    prefix = urlsplit(public_endpoint).path
    return [Route("GET", WELL_KNOWN + prefix + _DOMAIN, keys.server_metadata, "none")] if prefix else []


PASS_THROUGH: Final = tuple(
    Route("*", prefix + "/v3/{rest:.+}", passthrough.pass_through) for prefix in ("", "/services/{service_type}")
)
"""Every other Identity request. These routes must come last, and the OpenAPI document leaves them to Keystone's."""
