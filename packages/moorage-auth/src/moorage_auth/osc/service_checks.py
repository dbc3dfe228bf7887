"""Try a delegated token at the services of the catalog.

Every request is a read, and the user's token is the control.
"""

from __future__ import annotations

import base64
import json
import re
from collections.abc import Collection, Iterator
from dataclasses import astuple, dataclass, replace
from typing import Final, Literal, NamedTuple, Protocol
from urllib.parse import urlsplit

from keystoneauth1.discover import EndpointData
from keystoneauth1.exceptions import ClientException, InvalidResponse
from keystoneauth1.session import Session
from os_service_types import ServiceTypes

Result = Literal["ok", "refused", "failed", "unverified", "skipped"]

_READS: Final = {
    "alarm": "/v2/alarms?limit=1",
    "baremetal": "/v1/nodes?limit=1",
    "block-storage": "/volumes?limit=1",
    "compute": "/flavors?limit=1",
    "container-infrastructure-management": "/v1/clusters?limit=1",
    "database": "/instances?limit=1",
    "dns": "/v2/zones?limit=1",
    "image": "/v2/images?limit=1",
    "key-manager": "/v1/secrets?limit=1",
    "load-balancer": "/v2/lbaas/loadbalancers?limit=1",
    "message": "/v2/queues?limit=1",
    "network": "/v2.0/networks?limit=1",
    "object-store": "?limit=1",
    "orchestration": "/stacks?limit=1",
    "shared-file-system": "/shares?limit=1",
    "workflow": "/v2/workflows?limit=1",
}
_ANY_READ: Final = "/v1/moorage-check"
"""Most services authenticate a request before they route it, so even a 404 shows that the token was accepted."""
_SECOND_HOPS: Final = {
    "compute": {
        "network": "/os-security-groups",
        "block-storage": "/os-volumes?limit=1",
        "image": "/images?limit=1",
        "identity": "/os-quota-sets/{project_id}",
    }
}
"""Reads for which a service calls another with the caller's token and catalog, even in an empty project."""
_DEFAULT_GROUP: Final = "/v2.0/security-groups?name=default&fields=id&project_id="
_ADD_ROLE: Final = (
    "Add {} with `moorage delegation client update NAME --add-max-role {}`,"
    " or for a workload to workloads.max_roles and to the grant"
)
_ADD_READER: Final = _ADD_ROLE.format("the missing role reader", "reader")
NAME_OWN_TYPE: Final = (
    "Add {0.service_type} and its aliases to service_types in [delegation_auth], or on the facade end auth_url with"
    " /services/{0.service_type}/v3, as `moorage delegation configure {0.service}` shows"
)
_NOT_NEEDED: Final = {
    "identity": "a delegated token's catalog names the delegation service instead",
    "cloudformation": "its requests are signed, and have no token",
    "placement": "Nova and Neutron call it with their own accounts",
}
_VERSION: Final = re.compile(r"/v\d[\d.]*(?=/|$)")


class Reply(NamedTuple):
    status: int | None
    body: bytes = b""


class Cloud(Protocol):
    """The user's own login."""

    def project_id(self) -> str: ...

    def token(self) -> str: ...

    def endpoints(self) -> dict[str, list[EndpointData]]: ...

    def read(self, url: str, token: str) -> Reply: ...


class Verdict(NamedTuple):
    result: Result
    detail: str = ""
    fix: str = ""
    warning: str = ""


class _Token(NamedTuple):
    text: str
    has_reader: bool
    services: set[str]
    """The official types to which it is limited, if any."""


@dataclass(frozen=True)
class Check:
    """One read. `calls` is the type of the service that this one calls for it, if any."""

    service: str
    service_type: str
    region: str
    url: str
    calls: str | None = None


def log_in(session: Session, endpoint: str, project_id: str, workload: str, token: str) -> str:
    """Return a workload's access token. The request is not logged, even with --debug, and follows no redirect."""
    credential = {"id": f"workload.{project_id}.{workload}", "secret": token}
    body = {"auth": {"identity": {"methods": ["application_credential"], "application_credential": credential}}}

    url = f"{endpoint}/v3/auth/tokens?nocatalog"
    response = session.post(url, json=body, authenticated=False, redirect=False, log=False)
    if "X-Subject-Token" not in response.headers:
        raise InvalidResponse(response)
    return response.headers["X-Subject-Token"]


def read(session: Session, url: str, token: str) -> Reply:
    """Send a GET request with another token. The status is None if there is no response."""
    headers = {"X-Auth-Token": token}
    try:
        response = session.get(
            url, headers=headers, authenticated=False, redirect=False, raise_exc=False, allow_reauth=False
        )
    except ClientException:
        return Reply(None)
    return Reply(response.status_code, response.content)


def check_services(cloud: Cloud, token: str, skipped: Collection[str]) -> Iterator[tuple[Check, Verdict]]:
    """Test a delegated token against the services in the catalog, and yield each check with its verdict.

    `skipped` has the names or types of the services that are never called with a delegated token.
    """
    types = ServiceTypes()
    left_out = {types.get_service_type(name) or name for name in skipped}
    delegated = _parse(token, types)
    working = []

    for endpoint in _endpoints(cloud, types):
        if endpoint.service_type in _NOT_NEEDED:
            yield endpoint, Verdict("skipped", _NOT_NEEDED[endpoint.service_type])
        elif endpoint.service in skipped or endpoint.service_type in left_out:
            yield endpoint, Verdict("skipped", "named with --skip")
        elif delegated.services and endpoint.service_type not in delegated.services:
            yield endpoint, Verdict("skipped", "not among the grant's services")
        else:
            check = replace(endpoint, url=_join(endpoint.url, _READS.get(endpoint.service_type, _ANY_READ)))
            verdict = _judge(cloud, check, delegated)
            if verdict.result == "ok" and _hides_resources(cloud, endpoint, delegated):
                verdict = Verdict("failed", "its lists omit the project's own resources", _ADD_READER)
            if verdict.result == "ok":
                working.append(endpoint)
            yield check, verdict

    yield from _second_hops(cloud, working, delegated)


def _parse(token: str, types: ServiceTypes) -> _Token:
    claims = json.loads(base64.urlsafe_b64decode(token.split(".")[1] + "=="))
    audience = claims["aud"] if isinstance(claims["aud"], list) else []
    names = [name for item in audience for name in item.split(":", 2)[2:]]

    has_reader = "reader" in map(str.lower, claims["openstack_context"]["roles"])
    return _Token(token, has_reader, {types.get_service_type(name) or name for name in names})


def _hides_resources(cloud: Cloud, endpoint: Check, token: _Token) -> bool:
    """Whether Neutron hides the project's own resources from the delegated token.

    Neutron filters a list instead of refusing it. Even an empty project has a default security group.
    """
    if token.has_reader or endpoint.service_type != "network":
        return False

    url = _join(endpoint.url, _DEFAULT_GROUP + cloud.project_id())
    return cloud.read(url, cloud.token()) != cloud.read(url, token.text)


def _endpoints(cloud: Cloud, types: ServiceTypes) -> list[Check]:
    """List each endpoint once, under its official type and the name of the project that implements that."""
    found = set()

    for catalog_type, endpoints in cloud.endpoints().items():
        service_type = types.get_service_type(catalog_type) or catalog_type
        for endpoint in endpoints if service_type != "delegation" else ():
            name = types.get_project_name(service_type) or endpoint.service_name or service_type
            found.add(Check(name, service_type, endpoint.region_name or "", endpoint.catalog_url or ""))

    return sorted(found, key=astuple)


def _second_hops(cloud: Cloud, working: Collection[Check], token: _Token) -> Iterator[tuple[Check, Verdict]]:
    """Try only hops between services that passed, so that each fault is reported once, at its cause."""
    for endpoint in working:
        targets = {"identity"} | {other.service_type for other in working if other.region == endpoint.region}
        for target, path in _SECOND_HOPS.get(endpoint.service_type, {}).items():
            if target in targets:
                url = _join(endpoint.url, path.format(project_id=cloud.project_id()))
                check = replace(endpoint, url=url, calls=target)
                yield check, _judge(cloud, check, token)

        if endpoint.service_type == "load-balancer":
            warning = "" if "network" in targets else "new load balancers get HTTP 400 unless network accepts the token"
            yield replace(endpoint, calls="network"), Verdict("skipped", "only writes make this call", warning=warning)


def _join(endpoint: str, path: str) -> str:
    """Append a path to an endpoint without repeating the API version.

    Some catalogs include the API version in an endpoint, and some do not.
    """
    if _VERSION.match(path) and _VERSION.search(urlsplit(endpoint).path):
        path = _VERSION.sub("", path, count=1)
    return endpoint.rstrip("/") + path


def _judge(cloud: Cloud, check: Check, token: _Token) -> Verdict:
    leave_out = f"if nothing calls it for a user, pass --skip {check.calls or check.service_type}"

    control = cloud.read(check.url, cloud.token()).status
    if control is None or control >= 500 or control == 401 or (check.calls and control != 200):
        return Verdict("unverified", f"your own token gets {_describe(control)}", f"Repair that, or {leave_out}")
    if cloud.read(check.url, "invalid").status == control:
        detail = f"an invalid token gets {_describe(control)} too"
        return Verdict("unverified", detail, f"Compare its configuration by hand, and pass --skip {check.service_type}")

    status = cloud.read(check.url, token.text).status
    if status == control:
        return Verdict("ok")

    detail = f"{_describe(status)}, where your own token gets {control}"
    configure = f"Apply `moorage delegation configure {check.service}` on all of its API hosts, and restart them"
    if status == 403:
        fix = _ADD_ROLE.format("the role that it requires", "ROLE") if token.has_reader else _ADD_READER
        return Verdict("failed", detail, fix)
    if check.calls:
        fix = (
            f"Upgrade moorage-auth in {check.service}, keep its include_service_catalog on,"
            f" and configure the {check.calls} endpoint that it uses"
        )
        return Verdict("failed", detail, fix)
    if status == 401 and token.services:
        return Verdict("refused", detail, f"{NAME_OWN_TYPE.format(check)}. Apply the rest of its output too")
    if status == 401:
        return Verdict("refused", detail, configure)
    return Verdict(
        "failed", detail, f"Check that {check.service} can reach the delegation service; its log has the cause"
    )


def _describe(status: int | None) -> str:
    return "no response" if status is None else f"HTTP {status}"
