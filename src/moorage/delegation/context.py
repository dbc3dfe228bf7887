"""The dependencies that operations use, and their start-up."""

import ssl
from collections.abc import AsyncIterator, Mapping
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import dataclass, field

import aiohttp
import structlog

from moorage.core.errors import MoorageError
from moorage.http.client import Calls
from moorage.http.tls import system_context

from .audit.checkpoint import Checkpoint
from .audit.log import AuditLog
from .audit.rollback import RollbackGuard
from .audit.store_identity import refuse_foreign_node
from .clients.repository import ClientRepository
from .config import Config
from .grants.repository import GrantRepository
from .identity.account import Account, tls_context
from .identity.keystone import Keystone
from .master_key import MasterKey
from .policy.engines import OpaPolicy, OsloPolicy, Policy
from .ratelimit import Limit, RateLimiter
from .spiffe.bundles import TrustBundles
from .store.base import Store
from .store.deferred import DeferredStore, is_outage
from .store.opening import location, open_store
from .tokens.keys import KeyRepository
from .tokens.revocation_list import RevocationList
from .workloads.issuer_keys import IssuerKeys
from .writability import Writability


@dataclass(slots=True)
class StoreOpener:
    """The steps that must succeed before any request uses the store."""

    config: Config
    master_key: MasterKey
    restored_at: int = 0

    async def open(self) -> Store:
        directory = self.config.delegation.audit_directory
        checkpoint = Checkpoint.load(directory)

        store = await open_store(self.config.storage)
        async with AsyncExitStack() as on_failure:
            on_failure.push_async_callback(store.close)
            await self.master_key.bind(store)
            refuse_foreign_node(directory, checkpoint, await Checkpoint.of_store(store), location(self.config.storage))
            (restored,) = await store.get("meta/restored_at")
            on_failure.pop_all()

        self.restored_at = int(restored.value) if restored else 0
        return store

    async def open_or_defer(self) -> Store:
        try:
            return await self.open()
        except MoorageError as error:
            if not is_outage(self.config, error):
                raise
            return DeferredStore(self.open, error)


@dataclass(frozen=True, slots=True)
class Context:
    config: Config
    store: Store
    master_key: MasterKey
    clients: ClientRepository
    grants: GrantRepository
    keys: KeyRepository
    revocations: RevocationList
    audit: AuditLog
    writability: Writability
    policy: Policy
    bundles: TrustBundles | None
    """None without `[spiffe]`."""
    keystone: Keystone
    http: aiohttp.ClientSession
    keystone_tls: ssl.SSLContext | None
    opener: StoreOpener
    rollback: RollbackGuard
    limiter: RateLimiter = field(default_factory=RateLimiter)
    issuer_keys: Mapping[str, IssuerKeys] = field(default_factory=dict)
    """The keys of the listed workload issuers, by issuer URL."""

    @property
    def restored_at(self) -> int:
        """When the store was restored from a backup, which lacks the record of JWT-SVIDs used after it was taken."""
        return self.opener.restored_at

    @property
    def default_limit(self) -> Limit:
        options = self.config.oauth2
        return Limit(options.token_rate_limit_burst_size, options.token_rate_limit_replenish_per_minute)


@asynccontextmanager
async def open_context(config: Config, *, tolerate_outage: bool = False) -> AsyncIterator[Context]:
    async with AsyncExitStack() as stack:
        master_key = MasterKey(config.storage.master_key_file)
        identity = Account(config.keystone, await stack.enter_async_context(Calls()))
        timeout = aiohttp.ClientTimeout(total=config.keystone.timeout)
        connector = aiohttp.TCPConnector(ssl=system_context())
        http = await stack.enter_async_context(
            aiohttp.ClientSession(connector=connector, timeout=timeout, cookie_jar=aiohttp.DummyCookieJar())
        )
        policy = OpaPolicy(config.policy.opa_url, http) if config.policy.opa_url else OsloPolicy(config.policy.file)
        opener = StoreOpener(config, master_key)
        store = await (opener.open_or_defer() if tolerate_outage else opener.open())
        stack.push_async_callback(store.close)
        if exposure := master_key.exposure():
            structlog.get_logger(__name__).warning("master_key_exposed", detail=str(exposure))
        rollback = RollbackGuard(store, config.delegation.audit_directory)
        stack.push_async_callback(rollback.close)
        audit = AuditLog(
            config.delegation.audit_directory,
            lambda: master_key.audit_key,
            stdout=config.delegation.audit_stdout,
            guard=rollback,
        )
        stack.push_async_callback(audit.close)

        bundles = TrustBundles(config.spiffe) if config.spiffe else None
        if bundles:
            stack.push_async_callback(bundles.close)
            await bundles.refresh()

        issuer_keys = {issuer.url: IssuerKeys(name, issuer) for name, issuer in config.workload_issuer.items()}
        for keys in issuer_keys.values():
            stack.push_async_callback(keys.close)

        signing_keys = KeyRepository(store, master_key, rollback)
        yield Context(
            config=config,
            store=store,
            master_key=master_key,
            clients=ClientRepository(store),
            grants=GrantRepository(store),
            keys=signing_keys,
            revocations=RevocationList(store, signing_keys),
            audit=audit,
            writability=Writability(config, store, audit),
            policy=policy,
            bundles=bundles,
            keystone=Keystone(identity, config.keystone.timeout),
            http=http,
            keystone_tls=tls_context(config.keystone),
            opener=opener,
            rollback=rollback,
            issuer_keys=issuer_keys,
        )
