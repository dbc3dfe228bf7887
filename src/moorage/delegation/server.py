"""Start the listeners and background tasks, or check that they could start."""

import asyncio
import resource
import signal
import ssl
from collections.abc import AsyncIterator, Callable
from contextlib import AsyncExitStack, asynccontextmanager
from functools import partial
from typing import Final, cast

import structlog
from aiohttp import web

from moorage.core.errors import ExternalError
from moorage.http import server as http
from moorage.process.supervision import spawn

from .api.anonymous import AnonymousLimits
from .api.application import create_api, create_monitoring, report_failure
from .api.requests import Listener
from .audit.nodes import register_node
from .config import Address, Config, PublicInterface
from .context import Context, open_context
from .errors import Unavailable
from .grants.lifecycle import recheck
from .identity import notifications
from .identity.account import Account, check_account
from .identity.caller import AuthType, Caller
from .identity.login_wait import LoginWait
from .maintenance import maintain_periodically
from .protections import missing_protections
from .spiffe.tls import ServerTls
from .store.deferred import remember_settings
from .workloads.settings_check import check_workloads

_MAX_HEADER_BYTES: Final = 16 * 1024
_log = structlog.get_logger(__name__)


async def run(config: Config) -> None:
    """Serve until SIGTERM or SIGINT."""
    if config.workloads.warning:
        _log.warning("workloads_lack_reader", detail=config.workloads.warning)

    stop = asyncio.Event()
    async with open_context(config, tolerate_outage=True) as ctx:
        remember_settings(config)
        try:
            await check_account(ctx.keystone.client)
            await ctx.keystone.implied_roles.refresh()
        except Unavailable as error:
            report_failure(error, "start")  # start anyway: offline validators need the JWKS during an outage

        for number in (signal.SIGTERM, signal.SIGINT):
            asyncio.get_running_loop().add_signal_handler(number, stop.set)

        async with serve(ctx) as background:
            _log.info("serving", public=config.oauth2.public_endpoint, internal=config.oauth2.internal_endpoint)
            for task in background:
                task.add_done_callback(lambda _: stop.set())

            await stop.wait()
            for task in background:
                if task.done():
                    task.result()


@asynccontextmanager
async def serve(ctx: Context) -> AsyncIterator[list[asyncio.Task[None]]]:
    """Listen on all interfaces. Yield the background tasks, which finish only if they fail."""
    config = ctx.config
    public_tls, internal_tls = _load_tls(ctx)
    if config.notifications.transport_url_file:
        notifications.validate(config.notifications)
    await ctx.rollback.poll()
    try:
        await register_node(ctx)
    except Unavailable as error:  # maintenance tries again and logs the cause
        ctx.writability.note(error)
    async with AsyncExitStack() as stack:
        if isinstance(account := ctx.keystone.client, Account):
            account.login_wait = LoginWait(config.delegation.audit_directory)
            account.login_wait.clear()
            stack.callback(account.login_wait.clear)

        if internal_tls and config.oauth2.internal_endpoint:
            internal = create_api(ctx, Listener(config.oauth2.internal_endpoint, internal_tls))
            await _listen(
                stack, internal, "interface_internal", config.interface_internal.tcp_address, internal_tls.context
            )
        options = config.interface_public
        sockets = _socket_limit(options)
        limits = AnonymousLimits(options.max_anonymous_keystone_requests, config.keystone.timeout, sockets)
        public = create_api(ctx, Listener(config.oauth2.public_endpoint, anonymous=limits))
        await _listen(stack, public, "interface_public", options.tcp_address, public_tls, sockets)
        if config.interface_metrics.tcp_address:
            await _listen(
                stack, create_monitoring(ctx), "interface_metrics", config.interface_metrics.tcp_address, None
            )
        tasks = [
            spawn(maintain_periodically(ctx), "maintenance"),
            spawn(ctx.rollback.watch(), "rollback-guard"),
        ]
        if ctx.bundles:
            tasks.append(spawn(ctx.bundles.watch(), "trust-bundle"))
        if config.notifications.transport_url_file:
            tasks.append(spawn(notifications.consume(config.notifications, partial(recheck, ctx)), "notifications"))
        try:
            yield tasks
        finally:
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)


async def check(config: Config, passed: Callable[[str], None], warn: Callable[[str], None] = _log.warning) -> None:
    """Test every dependency without listening, and raise at the first failure."""
    async with open_context(config) as ctx:
        await ctx.rollback.check()
        await ctx.writability.check(probe=True)
        passed(
            "store, master key, audit directory and trust bundle"
            if ctx.bundles
            else "store, master key and audit directory"
        )

        _load_tls(ctx)
        passed("server certificates")

        await check_account(ctx.keystone.client)
        LoginWait(config.delegation.audit_directory).check()
        passed("Keystone account")

        ctx.keystone.clock.check()
        if not ctx.keystone.clock.is_confirmed():
            warn("keystone.auth_url: the clocks of its servers differ, so nothing expires. Synchronize them")

        await ctx.policy.allows("delegatable_service:list", Caller(AuthType.PLAIN), {})
        passed("policy")

        async for warning in missing_protections(ctx):
            warn(warning)

        if config.workloads.enabled:
            async for warning in check_workloads(ctx):
                warn(warning)
            passed("workloads")

        if config.notifications.transport_url_file:
            await notifications.check(config.notifications)
            passed("notifications")


def _load_tls(ctx: Context) -> tuple[ssl.SSLContext | None, ServerTls | None]:
    public = ctx.config.interface_public
    public_tls = ServerTls(public, None).context if public.cert_file else None
    return public_tls, ServerTls(ctx.config.interface_internal, ctx.bundles) if ctx.bundles else None


def _socket_limit(options: PublicInterface) -> int:
    """The maximum number of public connections.

    It leaves file descriptors for the internal listener, the store, the audit log and Keystone.
    """
    files, _ = resource.getrlimit(resource.RLIMIT_NOFILE)
    return options.max_connections if files == resource.RLIM_INFINITY else min(options.max_connections, files // 2)


async def _listen(
    stack: AsyncExitStack,
    app: web.Application,
    section: str,
    address: Address,
    tls: ssl.SSLContext | None,
    max_sockets: int | None = None,
) -> None:
    runner = web.AppRunner(app)
    await runner.setup()
    stack.push_async_callback(runner.cleanup)
    listener = http.Listener(
        cast(web.Server, runner.server),
        tls,
        max_connections=None,
        max_sockets=max_sockets,
        max_header_bytes=_MAX_HEADER_BYTES,
        idle_timeout=75,
    )
    stack.push_async_callback(listener.close, grace=10)
    try:
        await listener.open(address.host, address.port)
    except OSError as error:
        raise ExternalError(f"{section}.tcp_address", str(error.strerror), "Choose a free local address") from None
