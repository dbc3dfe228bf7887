"""Send an authenticated request to a Cinder's API. Its health endpoint needs neither Keystone nor the database."""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from datetime import timedelta
from functools import lru_cache, partial
from typing import Final
from urllib.parse import urlsplit

from moorage.cinder import metrics
from moorage.cinder.service.config.conf import AUTHTOKEN
from moorage.cinder.service.connections.credentials import password_digest
from moorage.cinder.service.manifests.control_plane import BOOTSTRAP, DEFAULT_REGION
from moorage.cinder.service.rules.verdict import (
    API_REQUEST,
    CATALOG_ENTRY_MISSING,
    LOGIN_REFUSED,
    ROLE_MISSING,
    VALIDATION_FAILED,
    VALIDATION_UNAVAILABLE,
    logs_command,
    reached_targets,
)
from moorage.cinder.service.state import CinderState
from moorage.cinder.types.service import KIND, PROFILE, Cinder
from moorage.cinder.workload.availability import STARTING, has_ready_pod, is_rolling_out
from moorage.cinder.workload.baseline import Baseline, baseline_of
from moorage.core import cron
from moorage.core.cluster_domain import service_of
from moorage.core.digest import json_digest
from moorage.core.health import Check, Result
from moorage.core.meta import text_at
from moorage.core.secret import SecretText
from moorage.http.client import Call, Servers
from moorage.http.errors import HttpError
from moorage.openstack.identity.errors import IdentityError, Unauthorized
from moorage.openstack.identity.requests import Caller
from moorage.openstack.identity.tokens import Login, Tokens
from moorage.openstack.kinds import CONFIG_MAP, DEPLOYMENT, JOB
from moorage.openstack.trial.connection import Connection
from moorage.openstack.workloads.health import TIMEOUT, check_api, health_probe
from moorage.openstack.workloads.jobs import job_state
from moorage.openstack.workloads.public_endpoint import is_published, public_endpoint_probe
from moorage.render.ini import read_ini
from moorage.runtime.context import ReconcileContext
from moorage.runtime.lockouts import Credential
from moorage.runtime.probes import Probe

_PATH: Final = "/os-availability-zone"
"""Reads the database, needs no role, and does not grow with the number of volumes."""
_ROUTE_DELAY: Final = timedelta(minutes=2)
_NO_TOKEN: Final = "moorage-probe"  # noqa: S105


async def api_health(ctx: ReconcileContext, state: CinderState) -> Check | None:
    if not has_ready_pod(state.owned(DEPLOYMENT)):
        return None

    url = state.cinder.internal_endpoint.removesuffix("/v3") + PROFILE.health_path
    probe = health_probe(partial(check_api, ctx, url), state.uid, metrics.DURATION)
    return await ctx.probes.check(ctx, (KIND.resource, state.cinder.key), probe)


async def probe_api(ctx: ReconcileContext, state: CinderState) -> tuple[Check, ...]:
    """Probe the API with the service user that its pods have."""
    key = state.cinder.key
    deployment = state.owned(DEPLOYMENT)
    baseline = baseline_of(deployment)
    if deployment is None or baseline is None or not has_ready_pod(deployment):
        return ()

    config = ctx.cache.get(CONFIG_MAP, key._replace(name=baseline.config))
    options = _authtoken_options(text_at(config, "data", "cinder.conf"))
    identity = state.trials.identity.current
    password = identity.values["password"].decode() if isinstance(identity, Connection) else ""

    # Each request would make a pod with the previous password try it, which could lock the account.
    is_outdated = is_rolling_out(deployment) or password_digest(password) != baseline.digests.get("authtoken")
    if is_outdated or not options:
        return (Check(API_REQUEST, Result.UNTESTABLE, STARTING, "the API is tested once its pods are replaced"),)

    if _awaits_registration(state):
        return (Check(API_REQUEST, Result.UNTESTABLE, STARTING, "the API is tested once its user is registered"),)

    probes = [_request_probe(ctx, state.cinder, baseline, options, password)]
    if state.cinder.public_endpoint != state.cinder.internal_endpoint:
        probes.append(_public_probe(ctx, state))
    return tuple([await ctx.probes.check(ctx, (KIND.resource, key), probe) for probe in probes])


def _public_probe(ctx: ReconcileContext, state: CinderState) -> Probe:
    """Build the probe of the public endpoint, which tries the root and, unless that passes, /v3.

    Only the root serves the versions without a token. A route may cover just /v3, so only a failure there counts.
    """
    url = state.cinder.public_endpoint
    base = re.sub(r"/v3(/.*)?$", "", url)
    published = is_published(ctx, base, PROFILE.port)
    root = public_endpoint_probe(ctx.http, base, settled=False, published=published)
    versioned = public_endpoint_probe(ctx.http, f"{base}/v3", settled=_is_settled(state), published=published)

    async def run() -> Check:
        check = await root.run()
        return replace(check, target=versioned.target) if check.passed else await versioned.run()

    return replace(versioned, run=run)


def _is_settled(state: CinderState) -> bool:
    """Whether a proxy has had time to learn a new URL, and to find the API's first pods."""
    times = [text_at(state.owned(JOB, BOOTSTRAP), "status", "completionTime")]
    times += [item.last_transition_time for item in state.stored if item.type in ("DeploymentReady", "HTTPRouteReady")]
    return all(state.now - moment > _ROUTE_DELAY for moment in map(cron.moment, times) if moment)


def _awaits_registration(state: CinderState) -> bool:
    """Whether the bootstrap Job is creating the user or replacing its password."""
    cinder = state.cinder
    if cinder.spec.bootstrap is None:
        return False
    if state.trials.identity.is_pending:
        return cinder.status.held_change is None
    return API_REQUEST not in reached_targets(cinder) and job_state(state.owned(JOB, BOOTSTRAP)) != "complete"


@lru_cache(maxsize=64)
def _authtoken_options(config: str) -> Mapping[str, str]:
    return read_ini(config).get(AUTHTOKEN, {})


def _request_probe(
    ctx: ReconcileContext, cinder: Cinder, baseline: Baseline, options: Mapping[str, str], password: str
) -> Probe:
    login = Login(
        url=options["auth_url"].rstrip("/").removesuffix("/v3") + "/v3",
        user=options["username"],
        password=SecretText(password),
        user_domain=options["user_domain_name"],
        project=options["project_name"],
        project_domain=options["project_domain_name"],
    )
    roles = {"service", "admin", *options.get("service_token_roles", "").replace(",", " ").split()}
    request = _Request(
        ctx, cinder, login, roles, reached_keystone=reached_targets(cinder).get(API_REQUEST) == login.url
    )

    revision = json_digest(baseline.to_wire())[:16]
    return Probe(
        API_REQUEST,
        request.run,
        inputs=(baseline, cinder.spec.bootstrap is None),
        target=login.url,
        credential=Credential((login.url, login.user_domain, login.user), (cinder.key, revision), revision),
    )


@dataclass
class _Request:
    ctx: ReconcileContext = field(repr=False)
    cinder: Cinder = field(repr=False)
    login: Login
    validating_roles: set[str]
    reached_keystone: bool

    async def run(self) -> Check:
        """Log in to Keystone as the service user, and check an API request with its token.

        Every run logs in, because Cinder would answer for a known token from its cache. If Keystone is unavailable,
        the check continues without a token.
        """
        login = self.login
        route = self._route_to_keystone()
        if route is None:
            return await self._without_token()

        keystone = Caller(route, login, Tokens(self.ctx.now))
        try:
            token = await keystone.own_token()
            roles = await keystone.own_roles()
            endpoints = await keystone.own_endpoints()
        except Unauthorized:
            message = (
                f'Cinder cannot validate tokens, because Keystone refuses the login of "{login.user}" to project'
                f' "{login.project}"; check spec.serviceUser and the password in its secretRef'
            )
            return self._result(Result.FAILED, LOGIN_REFUSED, message)
        except IdentityError, ValueError:  # a target cluster's proxy refuses an HTTPS Service with ValueError
            return await self._without_token()

        self.reached_keystone = True

        # Any user may validate their own token, so the request would succeed without the role.
        if self.validating_roles.isdisjoint(roles):
            message = (
                f'Cinder cannot validate tokens, because "{login.user}" lacks the role service on project'
                f' "{login.project}"; grant it, or correct spec.serviceUser'
            )
            return self._result(Result.FAILED, ROLE_MISSING, message)

        check = self._judge(await self._status(token.reveal()))
        return (check.passed and self._catalog_fault(endpoints)) or check

    def _catalog_fault(self, endpoints: frozenset[tuple[str, str, str]] | None) -> Check | None:
        """Report the endpoints that the bootstrap Job has registered, and that the token's catalog lacks."""
        spec = self.cinder.spec
        if spec.bootstrap is None or endpoints is None:
            return None

        region = spec.region or DEFAULT_REGION
        missing = [name for name in ("internal", "public") if ("block-storage", name, region) not in endpoints]
        if not missing:
            return None

        message = (
            f"Keystone's catalog has no {' or '.join(missing)} block-storage endpoint in {region}, so clients cannot"
            " find Cinder. Moorage registers it again. If this persists, enable the service and its endpoints in"
            " Keystone, or remove spec.bootstrap to manage the catalog yourself"
        )
        command = "openstack endpoint list --service block-storage"
        return replace(self._result(Result.FAILED, CATALOG_ENTRY_MISSING, message), next_command=command)

    def _route_to_keystone(self) -> Servers | None:
        """Choose the route by which the operator reaches the Keystone URL, which comes from a user.

        Return None if the pods may resolve its host to another server.
        """
        host = urlsplit(self.login.url).hostname or ""
        service = service_of(host)
        if service is not None and service[1] == self.cinder.metadata.namespace:
            return self.ctx.workloads

        is_short_name = "." not in host and ":" not in host
        return None if self.ctx.cluster or is_short_name else self.ctx.http.guarded

    def _judge(self, status: int | None) -> Check:
        if status == 200:
            return self._result(Result.PASSED, "RequestServed", "the API serves an authenticated request")

        if status in (401, 503):
            message = (
                f"Cinder cannot validate tokens, and answers a valid one with {status}; check that its pods reach"
                " spec.keystoneEndpoint, and the catalog's internal identity endpoint in spec.region"
            )
            return self._result(Result.FAILED, VALIDATION_FAILED, message)

        if status is None:
            message = (
                "the API does not answer an authenticated request; check that it reaches Keystone and the database"
            )
            return self._result(Result.UNREACHABLE, "APIUnreachable", message)

        message = f"the API answers an authenticated request with {status}"
        if status >= 500:
            return self._result(Result.FAILED, "APIRequestFailed", f"{message}; check the database")
        return self._result(Result.UNTESTABLE, "ProbeNotPossible", message)

    async def _without_token(self) -> Check:
        url = self.login.url
        if self.reached_keystone:
            message = f"Cinder cannot validate tokens, because Keystone at {url} does not serve logins"
            return self._result(Result.UNREACHABLE, "KeystoneUnreachable", message)

        # Only the pods may have a route to Keystone. If so, they reject an unknown token with 401.
        if await self._status(_NO_TOKEN) == 503:
            message = f"Cinder cannot validate tokens at {url}; check spec.keystoneEndpoint and spec.serviceUser"
            return self._result(Result.FAILED, VALIDATION_UNAVAILABLE, message, self.cinder.internal_endpoint)

        return self._result(Result.UNREACHABLE, "KeystoneUnreachable", f"the operator cannot get a token from {url}")

    async def _status(self, token: str) -> int | None:
        api = self.ctx.workloads.server(self.cinder.internal_endpoint)
        try:
            return (await api.send(Call("GET", _PATH, [("X-Auth-Token", token)]), TIMEOUT)).status
        except TimeoutError, HttpError, OSError:
            return None

    def _result(self, result: Result, reason: str, message: str, target: str = "") -> Check:
        command = logs_command(self.cinder, self.cinder.metadata.name)
        may_lock = reason in (LOGIN_REFUSED, VALIDATION_UNAVAILABLE)
        return Check(API_REQUEST, result, reason, message, target or self.login.url, command, may_lock)
