"""Match and call one admission webhook.

In one-machine mode, calls to the Service moorage-system/moorage-webhook stay in this process.
"""

import asyncio
import base64
import json
import socket
import ssl
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any

import aiohttp
from aiohttp.abc import AbstractResolver, ResolveResult

from moorage.apiserver.resource_info import ServedType
from moorage.apiserver.storage.watch_cache import WatchCache
from moorage.core.errors import ExternalError
from moorage.core.meta import JsonObject
from moorage.core.selectors import LabelSelector, from_wire
from moorage.http.connector import Connector
from moorage.http.endpoint import read_response
from moorage.http.errors import ResponseTooLarge
from moorage.http.tls import client_context
from moorage.schema.cel.engine import Bindings, CelError, Program

Handler = Callable[[JsonObject], Awaitable[JsonObject]]
OWN_SERVICE = ("moorage-system", "moorage-webhook")
_VARIABLES = ("object", "oldObject", "request")
_RESPONSE_LIMIT = 3 * 1024 * 1024


class CallFailed(Exception):
    """The webhook was unreachable or returned an invalid response."""


class ConditionFailed(Exception):
    """A match condition could not be evaluated."""


@dataclass(frozen=True, eq=False)
class Webhook:
    wire: JsonObject

    @property
    def name(self) -> str:
        return str(self.wire["name"])

    @property
    def fails_closed(self) -> bool:
        return bool(self.wire.get("failurePolicy", "Fail") == "Fail")

    @property
    def reinvoked(self) -> bool:
        return bool(self.wire.get("reinvocationPolicy") == "IfNeeded")

    @property
    def seconds(self) -> float:
        return float(self.wire.get("timeoutSeconds") or 10)

    @property
    def allows_dry_run(self) -> bool:
        return self.wire.get("sideEffects") in ("None", "NoneOnDryRun")

    @cached_property
    def namespaces(self) -> LabelSelector:
        return from_wire(self.wire.get("namespaceSelector") or {})

    @cached_property
    def objects(self) -> LabelSelector:
        return from_wire(self.wire.get("objectSelector") or {})

    @cached_property
    def conditions(self) -> list[tuple[str, str]]:
        return [(item["name"], item["expression"]) for item in self.wire.get("matchConditions") or ()]

    def registered_for(self, operation: str, served: ServedType, subresource: str) -> bool:
        """Whether one of the rules covers the request."""
        return any(_covers(rule, operation, served, subresource) for rule in self.wire.get("rules") or ())

    def condition_holds(self, request: JsonObject) -> bool:
        """Whether all match conditions are true.

        Raises:
            ConditionFailed: one cannot be evaluated and none is false.
        """
        failed: list[str] = []
        values: dict[str, Any] = {
            "object": request.get("object"),
            "oldObject": request.get("oldObject"),
            "request": {name: value for name, value in request.items() if name not in ("object", "oldObject")},
        }
        bindings = Bindings(values)
        for name, expression in self.conditions:
            try:
                if Program.compile(expression, _VARIABLES).evaluate(bindings) is not True:
                    return False
            except CelError as error:
                failed.append(f"{name}: {error}")
        if failed:
            raise ConditionFailed("; ".join(failed))
        return True


def _covers(rule: Mapping[str, Any], operation: str, served: ServedType, subresource: str) -> bool:
    rt = served.resource
    scope = rule.get("scope") or "*"
    if scope != "*" and (scope == "Namespaced") is not rt.namespaced:
        return False
    return (
        _in(rule.get("operations"), operation)
        and _in(rule.get("apiGroups"), rt.group)
        and _in(rule.get("apiVersions"), rt.version)
        and any(_is_resource(item, rt.plural, subresource) for item in rule.get("resources") or ())
    )


def _in(allowed: Sequence[str] | None, value: str) -> bool:
    return "*" in (allowed or ()) or value in (allowed or ())


def _is_resource(pattern: str, plural: str, subresource: str) -> bool:
    resource, _, sub = pattern.partition("/")
    return resource in ("*", plural) and (sub == subresource or (sub == "*"))


class ServiceResolver(AbstractResolver):
    """Resolves Service names to ClusterIPs, and other names with the system resolver."""

    def __init__(self, watch_cache: WatchCache) -> None:
        self._watch_cache = watch_cache

    async def resolve(
        self,
        host: str,
        port: int = 0,
        family: socket.AddressFamily = socket.AF_INET,  # noqa: ARG002 - the base's signature
    ) -> list[ResolveResult]:
        name, _, rest = host.partition(".")
        namespace, _, suffix = rest.partition(".")
        address = host
        if suffix == "svc":
            entry = self._watch_cache.get("services", f"{namespace}/{name}")
            address = (entry.parse()["spec"].get("clusterIP") or "") if entry else ""
            if not address:
                raise OSError(f'service "{name}" not found')
        found = await asyncio.get_running_loop().getaddrinfo(address, port, type=socket.SOCK_STREAM)
        return [
            ResolveResult(
                hostname=host, host=str(item[4][0]), port=port, family=item[0], proto=0, flags=socket.AI_NUMERICHOST
            )
            for item in found
        ]

    async def close(self) -> None:
        """Do nothing, because there is nothing to release."""


class Caller:
    """Calls webhooks, over https or in process."""

    def __init__(self, watch_cache: WatchCache, in_process: Mapping[str, Handler]) -> None:
        self._watch_cache = watch_cache
        self._in_process = in_process

    async def call(self, webhook: Webhook, review: JsonObject) -> JsonObject:
        """Return the AdmissionReview's `response`. Raises CallFailed."""
        config = webhook.wire["clientConfig"]
        service = config.get("service") or {}
        path = service.get("path") or ""
        local = (service.get("namespace"), service.get("name")) == OWN_SERVICE and path in self._in_process
        try:
            async with asyncio.timeout(webhook.seconds):
                response = await self._in_process[path](review) if local else await self._post(webhook, review)
        except ExternalError as error:
            raise CallFailed(f"failed to call webhook: {error}") from error
        except TimeoutError:
            raise CallFailed(f'failed to call webhook: Post "{address(webhook)}": context deadline exceeded') from None
        return _response(response, review["request"]["uid"])

    async def _post(self, webhook: Webhook, review: JsonObject) -> Any:
        url = address(webhook)
        try:
            context = _trust(webhook.wire["clientConfig"].get("caBundle"))
            connector = Connector(ssl=context, resolver=ServiceResolver(self._watch_cache), force_close=True)
            async with (
                aiohttp.ClientSession(connector=connector) as session,
                session.post(url, json=review, allow_redirects=False) as response,
            ):
                body = (await read_response(response, _RESPONSE_LIMIT)).body
                if response.status != 200:
                    raise CallFailed(f"failed to call webhook: {_refused(response.status)}")
                return json.loads(body)
        except (aiohttp.ClientError, OSError, ResponseTooLarge) as error:
            raise CallFailed(f'failed to call webhook: Post "{url}": {error}') from error
        except ValueError as error:
            raise CallFailed(f"failed to call webhook: couldn't get version/kind; json parse error: {error}") from error


def address(webhook: Webhook) -> str:
    """The URL of a webhook, with its timeout as Kubernetes sends it."""
    config = webhook.wire["clientConfig"]
    if config.get("url"):
        base = str(config["url"])
    else:
        service = config["service"]
        port = service.get("port") or 443
        base = f"https://{service['name']}.{service['namespace']}.svc:{port}/{(service.get('path') or '').lstrip('/')}"
    return f"{base}{'&' if '?' in base else '?'}timeout={int(webhook.seconds)}s"


def _trust(bundle: str | None) -> ssl.SSLContext:
    if not bundle:
        return client_context()
    return client_context(cadata=base64.b64decode(bundle).decode())


def _refused(status: int) -> str:
    """Describe an HTTP error as Kubernetes does, ignoring the body."""
    if status >= 500:
        return 'an error on the server ("unknown") has prevented the request from succeeding'
    if status == 404:
        return "the server could not find the requested resource"
    return f"the server rejected our request for an unknown reason ({status})"


def _response(result: Any, uid: str) -> JsonObject:
    expected = "expected webhook response of admission.k8s.io/v1, Kind=AdmissionReview"
    if not isinstance(result, dict) or result.get("kind") != "AdmissionReview":
        raise _invalid(expected)
    if result.get("apiVersion") != "admission.k8s.io/v1":
        raise _invalid(f"{expected}, got {result.get('apiVersion')}, Kind=AdmissionReview")
    response = result.get("response")
    if not isinstance(response, dict):
        raise _invalid("webhook response was absent")
    if response.get("uid") != uid:
        raise _invalid(f'expected response.uid="{uid}", got "{response.get("uid", "")}"')
    if response.get("patch") and not response.get("patchType"):
        raise _invalid("webhook returned response.patch but not response.patchType")
    return response


def _invalid(why: str) -> CallFailed:
    return CallFailed(f"received invalid webhook response: {why}")
