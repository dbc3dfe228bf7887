"""Find out whether a Keystone works: as its administrator through the Service, and anonymously at its public URL."""

import asyncio
from collections.abc import Mapping
from dataclasses import replace
from datetime import datetime, timedelta
from functools import partial
from typing import Final

from moorage.core import cron
from moorage.core.health import PROBE_AT, Check, Result, pending
from moorage.core.meta import JsonObject, status_of, text_at, value_at
from moorage.http.errors import HttpError
from moorage.keystone.connection.caches import tokens_of
from moorage.keystone.connection.deployed import password_of, shared_login
from moorage.keystone.delivery.apache.proxy import HEALTH_CHECK_PATH
from moorage.keystone.project.undeclared import check_projects
from moorage.keystone.service import metrics
from moorage.keystone.service.config.conf import declared_options
from moorage.keystone.service.in_effect.probed_settings import url_probe
from moorage.keystone.service.keys.repository import version_of
from moorage.keystone.service.manifests.children import bootstrap
from moorage.keystone.service.rules.upgrade_progress import owned
from moorage.keystone.service.state import KeystoneState
from moorage.keystone.types.service import KIND, AdminLogin, Keystone
from moorage.openstack.config.options import normalized
from moorage.openstack.config.policy import can_parse
from moorage.openstack.database.connection import database_name
from moorage.openstack.database.sessions import is_mysql
from moorage.openstack.identity.client import Identity, Login, Tokens
from moorage.openstack.identity.errors import (
    Forbidden,
    IdentityError,
    MethodDisabled,
    NotConnected,
    ProxyError,
    ServerFailed,
    Unauthorized,
    Unreachable,
)
from moorage.openstack.kinds import DEPLOYMENT, JOB, SECRET
from moorage.openstack.workloads.health import TIMEOUT, check_api, health_probe, unhealthy
from moorage.openstack.workloads.jobs import input_hash, job_state
from moorage.openstack.workloads.public_endpoint import NAME as PUBLIC_ENDPOINT
from moorage.runtime.context import ReconcileContext
from moorage.runtime.failures.pod_failures import SERVING
from moorage.runtime.probes import Probe
from moorage.runtime.projection import rolled_out

from .write_check import WRITES, write_probe

API: Final = "API"
_ROUTE_DELAY: Final = timedelta(minutes=5)
"""How long after its publication a URL may still be unknown to its proxy."""
_DRAIN_TIME: Final = timedelta(minutes=2)
"""How long after a rollout an old pod may still serve an open connection."""
_ENDPOINT_DELAY: Final = 1.0
"""Seconds that a Service may take to reach a pod that has become ready."""
_NOT_ROUTED: Final = ("EndpointNotReady", "ConnectionFailed")
"""The health check's reasons while the Service does not reach a new pod yet."""
_VALIDATION_RULE: Final = "identity:validate_token"
_ROLLING_OUT: Final = ("NewReplicaSetCreated", "FoundNewReplicaSet", "ReplicaSetUpdated")


async def api_health(ctx: ReconcileContext, state: KeystoneState) -> Check | None:
    """Run the anonymous check behind KeystoneAPIReady, once there is a pod to ask."""
    deployment = owned(state, DEPLOYMENT)
    if not value_at(deployment, "status", "readyReplicas") and not rolled_out(deployment):
        return None

    database = database_name(state.keystone.spec.database)
    run = partial(check_health, ctx, state.keystone.internal_endpoint, database)
    probe = health_probe(run, (state.keystone.metadata.uid, database, rolled_out(deployment)), metrics.DURATION)
    return await ctx.probes.check(ctx, (KIND.resource, state.key), probe)


async def check_health(ctx: ReconcileContext, url: str, database: str) -> Check:
    """Check that Keystone's API responds and can use its database.

    `GET /v3` needs no database, so a second request looks up a nonexistent identity provider. That needs no token and
    leaves no entry in Keystone's log.
    """
    check = await check_api(ctx, url)
    if check.passed and not await _database_responds(ctx, url.removesuffix("/v3") + HEALTH_CHECK_PATH):
        return unhealthy("DatabaseUnavailable", f"Keystone responds but cannot use its database ({database})")
    return check


async def _database_responds(ctx: ReconcileContext, url: str) -> bool:
    """Whether a request that needs the database gets a status below 500.

    Without a database, Keystone hangs or drops the connection.
    """
    try:
        return (await ctx.workloads.get(url, TIMEOUT)).status < 500
    except TimeoutError, HttpError, OSError:
        return False


async def with_checks(ctx: ReconcileContext, state: KeystoneState, tokens: Tokens) -> KeystoneState:
    """Add the checks and, under a lockout policy, the login that the backends must share with them."""
    keystone = state.keystone
    login = _login(state)
    if not _locks_accounts(keystone):
        return replace(state, checks=await _run_checks(ctx, state, login, tokens))

    record = keystone.status.admin_login
    if login is None:
        return replace(state, checks=await _run_checks(ctx, state, None, tokens), admin_login=record)

    if record is None or record.revision != login.since:
        version = text_at(owned(state, SECRET, "-bootstrap"), "metadata", "resourceVersion")
        record = AdminLogin(revision=login.since, secret_version=version, rejected=False)

    shared = tokens_of(ctx)
    login = shared_login(shared, login, record)
    checks = await _run_checks(ctx, state, login, shared)
    return replace(state, checks=checks, admin_login=record.model_copy(update={"rejected": shared.is_rejected(login)}))


def _locks_accounts(keystone: Keystone) -> bool:
    return "lockout_failure_attempts" in normalized(declared_options(keystone)).get("security_compliance", {})


async def _run_checks(
    ctx: ReconcileContext, state: KeystoneState, login: Login | None, tokens: Tokens
) -> tuple[Check, ...]:
    keystone = state.keystone
    subject = (KIND.resource, state.key)
    deployment = owned(state, DEPLOYMENT)
    if deployment is None or keystone.metadata.deletion_timestamp:
        return ()

    if down := _without_pods(state, deployment):
        ctx.probes.forget(subject, API)
        ctx.probes.forget(subject, PUBLIC_ENDPOINT)
        return (down,)

    if login is None:
        return (_without_login(state),)

    # The API is probed again as soon as its pods change, so that a repair shows at once.
    pods = (deployment["metadata"].get("generation"), value_at(deployment, "status", "readyReplicas"))
    rolled_out_at = cron.moment(text_at(_progress(deployment), "lastUpdateTime")) or state.now
    identity = Identity(ctx.workloads, login, tokens)
    run = partial(_check_api, identity, rolled_out_at + _DRAIN_TIME, state.policy_rules, _suspects(state), _logs(state))
    probes = [Probe(API, run, (login, pods), login.url)]

    if keystone.public_endpoint != keystone.internal_endpoint:
        probes.append(url_probe(ctx, PUBLIC_ENDPOINT, keystone.public_endpoint, _is_settled(state)))
    api, *others = await asyncio.gather(*(ctx.probes.check(ctx, subject, probe) for probe in probes))
    writes = await _check_writes(ctx, state, api, identity, (login, pods))
    projects = await check_projects(ctx, subject, identity) if api.passed else ()
    return (api, *writes, *projects, *others)


async def _check_writes(
    ctx: ReconcileContext, state: KeystoneState, api: Check, identity: Identity, inputs: object
) -> tuple[Check, ...]:
    """Check that a MySQL database takes writes. This probe is frequent, so it runs only while the login works."""
    health = state.keystone.status.health
    has_stored_result = health is not None and any(check.name == WRITES for check in health.checks or ())
    if api.result is Result.PENDING and has_stored_result:
        return (pending(WRITES),)

    database = state.keystone.spec.database
    if not api.passed or not is_mysql(database):
        return ()

    subject = (KIND.resource, state.key)
    probe = write_probe(ctx, subject, identity, inputs, database_name(database), _logs(state))
    check = await ctx.probes.check(ctx, subject, probe)

    # A policy or a slow response must not change the verdict.
    return () if check.result is Result.UNTESTABLE else (check,)


def _without_pods(state: KeystoneState, deployment: JsonObject) -> Check | None:
    """Explain why no pod is ready, if that needs no request. A first start and a Recreate rollout fail nothing."""
    status = status_of(deployment)
    if status.get("readyReplicas"):
        return None

    if failure := state.pod_failures.get(SERVING):
        message = f"no replica is ready; {failure}"
        return Check(API, Result.UNREACHABLE, "NoReplicaReady", message, state.keystone.internal_endpoint, _logs(state))

    progress = _progress(deployment)
    is_observed = status.get("observedGeneration") == deployment["metadata"].get("generation")
    if progress is None or progress.get("reason") in _ROLLING_OUT or not is_observed:
        return Check(API, Result.UNTESTABLE, "Starting", "the pods are starting")
    return None


def _progress(deployment: JsonObject) -> JsonObject | None:
    return next((item for item in status_of(deployment).get("conditions") or () if item["type"] == "Progressing"), None)


def _login(state: KeystoneState) -> Login | None:
    """Return the administrator's login, once bootstrap has set its password."""
    keystone = state.keystone
    secret = owned(state, SECRET, "-bootstrap")
    job = owned(state, JOB, "-bootstrap")
    if secret is None or job is None or job_state(job) != "complete":
        return None
    if input_hash(job) != input_hash(bootstrap(keystone, "", version_of(secret))):
        return None

    return Login(
        keystone.internal_endpoint,
        keystone.spec.bootstrap.admin_user,
        password_of(secret),
        since=f"{job['metadata']['uid']} {keystone.metadata.annotations.get(PROBE_AT, '')}",
    )


def _without_login(state: KeystoneState) -> Check:
    """Build the API check from the anonymous health check, while the operator cannot log in yet.

    An outage of the database also stops bootstrap, and then only the anonymous health check shows it.
    """
    api = state.health
    if api is not None and api.result is Result.PENDING:
        return pending(API)
    if api is not None and api.fails and api.reason not in _NOT_ROUTED:
        return Check(API, Result.UNREACHABLE, api.reason, api.message, state.keystone.internal_endpoint, _logs(state))
    return Check(API, Result.UNTESTABLE, "NotBootstrapped", "bootstrap has not applied the current settings yet")


def _is_settled(state: KeystoneState) -> bool:
    published = cron.moment(text_at(owned(state, JOB, "-bootstrap"), "status", "completionTime"))
    return published is not None and state.now - published > _ROUTE_DELAY


async def _check_api(
    identity: Identity, settled_at: datetime, rules: Mapping[str, str], suspects: str, next_command: str
) -> Check:
    check = partial(Check, API, target=identity.url, next_command=next_command)
    try:
        await _list_domains(identity, settled_at)
        validates_tokens = await _validates_own_token(identity)
        await identity.recheck_login()
    except MethodDisabled:
        message = "Keystone refuses every login with a password; add password to spec.extraConfig[auth][methods]"
        return check(Result.FAILED, "PasswordLoginDisabled", message)
    except Unauthorized:
        # Some clouds disable this account. Only a login that used to work says something about other users.
        message = (
            "Keystone refuses the administrator's password in spec.bootstrap.adminPasswordSecretRef,"
            " or has locked the account"
        )
        return check(Result.UNREACHABLE, "AdminLoginRefused", message)
    except Unreachable:
        return check(Result.UNREACHABLE, "APIUnreachable", f"requests get no response; check the pods and {suspects}")
    except IdentityError as error:
        if error.status >= 500:  # users get the same from a proxy in the pods
            return check(Result.FAILED, "APIFailing", f"requests fail with status {error.status}; check {suspects}")
        return check(Result.UNTESTABLE, "APIResponseUnclear", str(error))

    if validates_tokens:
        return check(Result.PASSED, "Authenticated", "an authenticated request succeeds")

    # A policy may reserve validation for services, whose credentials the operator does not have.
    is_refused_to_all = rules.get(_VALIDATION_RULE, "").strip() == "!" or not all(map(can_parse, rules.values()))
    message = (
        "Keystone refuses to validate the administrator's token, and other services need that request for every user;"
        f" check the rule {_VALIDATION_RULE} in spec.policyOverrides"
    )
    return check(Result.FAILED if is_refused_to_all else Result.UNTESTABLE, "TokenValidationRefused", message)


async def _validates_own_token(identity: Identity) -> bool:
    """Send the request with which every other service checks its users' tokens."""
    token = await identity.own_token()
    try:
        await identity.call("GET", "/auth/tokens", params=[("nocatalog", "")], subject=token.reveal())
    except Forbidden:
        return False
    return True


async def _list_domains(identity: Identity, settled_at: datetime) -> None:
    """Confirm the login and list a domain, retrying once after a connection or server error.

    Keystone caches no list, so this needs the database. A login costs far more, so the token is reused, unless it is
    from earlier pods and so does not show that the current ones accept logins.
    """

    async def attempt() -> None:
        await identity.confirm_login(since=settled_at)
        await identity.domain_named("Default")

    try:
        await attempt()
    except NotConnected, ServerFailed, ProxyError:
        await asyncio.sleep(_ENDPOINT_DELAY)
        await attempt()


def _suspects(state: KeystoneState) -> str:
    spec = state.keystone.spec
    password = ", with the password in spec.database.secretRef" if spec.database.secret_ref else ""
    database = f"the database ({database_name(spec.database)}{password})"
    return f"{database} and the cache" if spec.cache and spec.cache.servers else database


def _logs(state: KeystoneState) -> str:
    return f"moorage logs Keystone/{state.name} -n {state.key.namespace}"
