"""Every kind of access that can be revoked, and nodes whose shared SQLite store can be rolled back and restored."""

import shutil
import sqlite3
import uuid
from contextlib import AsyncExitStack, closing
from dataclasses import dataclass, field, replace

import aiohttp
from tests.delegation.bounds import KEYSTONE_BOUND, SERVICE_BOUND
from tests.delegation.harness import Service, configure, spiffe_id
from tests.delegation.static_keystone import DOMAIN, STATIC_CLOUD, StaticKeystone, static_user
from tests.delegation.workloads import harness as workloads

from moorage.delegation.audit.checkpoint import CHECKPOINT_NAME, Checkpoint
from moorage.delegation.audit.node_identity import NodeIdentity
from moorage.delegation.audit.store_identity import store_ids
from moorage.delegation.backup import create_backup, restore_backup
from moorage.delegation.bootstrap import create_store
from moorage.delegation.clients.authentication import authenticate_svid
from moorage.delegation.context import open_context
from moorage.delegation.ec2 import credentials
from moorage.delegation.errors import ApiError
from moorage.delegation.identity.caller import AuthType, Caller
from moorage.delegation.server import serve
from moorage.delegation.spiffe.ids import parse_id
from moorage.delegation.tokens.exchange import exchange
from moorage.delegation.tokens.redemption import redeem_as_service
from moorage.delegation.tokens.request import ExchangeRequest, RedemptionRequest
from moorage.delegation.tokens.rotation import ConfirmBody, confirm_rotation
from moorage.delegation.workloads.login import log_in
from moorage.delegation.workloads.models import WorkloadId

PUBLIC_ENDPOINT = "https://delegation.test"
OPTIONS = {
    "oauth2": {"public_endpoint": PUBLIC_ENDPOINT, "token_rate_limit_burst_size": 10_000},
    "workloads": {**workloads.CEILING, "login_rate_limit_burst_size": 10_000},
}
"""Rate limits do not replenish while a test has frozen the clock."""
NO_GRACE = {"grace_period": 0, "disable_on_grantor_disable": "check_only"}
"""The loss of all roles then disables a grant at once. A disabled user's grant is only paused."""


@dataclass
class Users:
    """The IDs of the users who differ from those of a `StaticKeystone`."""

    disabled: set = field(default_factory=set)
    readers: set = field(default_factory=set)
    in_own_domain: set = field(default_factory=set)
    """The domain has the user's ID."""


class SharedKeystone(StaticKeystone):
    """One node's view of the users that all nodes share."""

    def __init__(self, users):
        super().__init__()
        self.users = users

    async def access(self, subject):
        access = await super().access(subject)
        domain = self._domain_of(subject.user_id)
        is_enabled = subject.user_id not in self.users.disabled

        user = access.user.model_copy(update={"enabled": is_enabled, "domain_id": domain.id})
        roles = {"reader": "reader"} if subject.user_id in self.users.readers else access.roles
        return replace(access, user=user, user_domain=domain, roles=roles)

    async def validate(self, token):
        validated = await super().validate(token)
        user = validated.user.model_copy(update={"domain": self._domain_of(token)})
        return validated.model_copy(update={"user": user})

    def _domain_of(self, user_id):
        return DOMAIN.model_copy(update={"id": user_id}) if user_id in self.users.in_own_domain else DOMAIN


class Nodes:
    """The nodes `a` and `b`, each with its own audit directory, and the spare node `s`."""

    def __init__(self, directory, **sections):
        self.directory = directory
        self.database = directory / "delegation.db"
        self.configs = {
            name: configure(
                directory, STATIC_CLOUD.url, delegation={"audit_directory": name, **NO_GRACE}, **OPTIONS, **sections
            )
            for name in "sab"
        }
        self.running = {}
        self._stacks = {name: AsyncExitStack() for name in self.configs}
        self._client_ids = {}
        self._users = Users()

    async def set_up(self):
        """Start `a` on a new store with the client `heat`."""
        await create_store(self.configs["a"])
        node = await self.start("a")
        assert (await node.register()).status == 201

    async def start(self, name, *, background=False):
        """Start or restart a node. Without its background tasks, it reads the store only when the test uses it."""
        await self.stop(name)
        enter = self._stacks[name].enter_async_context
        ctx = replace(await enter(open_context(self.configs[name])), keystone=SharedKeystone(self._users))
        tasks = await enter(serve(ctx))
        for task in () if background else tasks:
            task.cancel()

        node = Service(ctx, STATIC_CLOUD, self.directory, await enter(aiohttp.ClientSession()))
        node.client_ids = self._client_ids
        self.running[name] = node
        return node

    async def stop(self, names="abs"):
        for name in names:
            await self._stacks[name].aclose()

    async def start_clone(self):
        shutil.copytree(self.directory / "a", self.directory / "b")
        return await self.start("b")

    async def name_of(self, node):
        return (await NodeIdentity.of_directory(self.directory / node)).name

    async def lose_disk(self, node):
        """Restart a node with an empty directory, and return its former name."""
        await self.stop(node)
        name = await self.name_of(node)
        shutil.rmtree(self.directory / node)
        await self.start(node)
        return name

    async def try_out_spare(self, *, rehearse=False, has_id=True):
        """Let `s` serve a store of its own: a new one, or a restored copy. Release 0.4.0 gave a new one no ID."""
        live = self.configs["s"]
        directory = self.directory / "s"
        shutil.rmtree(directory, ignore_errors=True)
        storage = live.storage.model_copy(update={"backend": "sqlite", "path": self.directory / uuid.uuid4().hex})
        trial = self.configs["s"] = live.model_copy(update={"storage": storage})

        if rehearse:
            shutil.copytree(self.directory / "a", directory)
            await restore_backup(trial, await self.back_up(), [directory], accept_lost_revocations=True)
        else:
            await create_store(trial)
        assert (await (await self.start("s")).register("trial")).status == 201
        await self.stop("s")
        self.configs["s"] = live

        if not has_id:
            forget_store_ids(directory)

    def snapshot(self):
        path = self.directory / uuid.uuid4().hex
        with closing(sqlite3.connect(self.database)) as source, closing(sqlite3.connect(path)) as target:
            source.backup(target)
        return path

    def roll_back(self, snapshot):
        """Replace all entries at once, as a recovery of etcd does."""
        with closing(sqlite3.connect(self.database)) as connection, connection:
            connection.execute("ATTACH ? AS old", (str(snapshot),))
            connection.execute("DELETE FROM main.entries")
            connection.execute("INSERT INTO main.entries SELECT * FROM old.entries")

    async def back_up(self):
        path = self.directory / uuid.uuid4().hex
        await create_backup(self.configs["a"], path)
        return path

    async def restore(self, backup, logs="a", **options):
        """Stop every node, and replace the store unless the restore is refused."""
        await self.stop()
        config = self.configs[logs[0]]
        storage = config.storage.model_copy(update={"path": self.directory / "restored.db"})
        directories = [self.directory / name for name in logs]
        replayed = await restore_backup(config.model_copy(update={"storage": storage}), backup, directories, **options)
        storage.path.replace(self.database)
        return replayed


def forget_store_ids(directory):
    checkpoint = Checkpoint.load(directory)
    for store_id in store_ids(checkpoint):
        del checkpoint.writers[store_id.writer]
    (directory / CHECKPOINT_NAME).write_text(checkpoint.model_dump_json())


class Access:
    """Tokens are requested in process, because OpenSSL checks certificates against the real clock."""

    client = "heat"
    domain_id = DOMAIN.id
    bound = SERVICE_BOUND
    """The seconds after which APIs refuse the tokens of revoked access. None if those tokens stay valid."""

    def __init__(self):
        self.user = static_user(uuid.uuid4().hex)

    def __repr__(self):
        return type(self).__name__

    async def create(self, node):
        pass

    async def works(self, node):
        try:
            token = await self.issue(node)
        except ApiError as error:
            if error.status == 429:  # a rate limit hides whether the access works
                raise
            return False
        return token is not None and "member" in token.claims.roles

    async def issue(self, node):
        request = ExchangeRequest(self.user.token, is_renewal=False)
        return await exchange(node.ctx, await self.authenticate(node), self.domain_id, request)

    async def authenticate(self, node):
        svid = parse_id(spiffe_id(self.client))
        return await authenticate_svid(node.ctx, svid, "tls_client_auth", self.domain_id, "")


class DeletedGrant(Access):
    async def create(self, node):
        self.grant = await node.grant(self.user)

    async def issue(self, node):
        request = RedemptionRequest(self.grant["id"])
        return await redeem_as_service(node.ctx, await self.authenticate(node), "default", request)

    async def revoke(self, node):
        assert (await node.delete(self.grant, token=self.user.token)).status == 204


class DisabledGrant(DeletedGrant):
    async def revoke(self, node):
        node.ctx.keystone.live.clear()
        assert not await self.works(node)
        node.ctx.keystone.live.update(("member", "reader"))
        assert await node.state(self.grant) == "role_lost"


class DeletedWorkload(DeletedGrant):
    async def create(self, node):
        self.cluster = workloads.Issuer()
        self.grant = await workloads.grant(node, self.user, self.cluster.grantee())

    async def issue(self, node):
        token = self.cluster.token(workloads.audience(node, self.user.project_id))
        return await log_in(node.ctx, WorkloadId(self.user.project_id, "csi"), token)

    async def revoke(self, node):
        path = f"/v4/workloads/{self.user.project_id}/csi"
        assert (await node.request("DELETE", path, token=self.user.token)).status == 204


class DisabledWorkloadGrant(DisabledGrant, DeletedWorkload):
    pass


class DeletedCredential(DeletedGrant):
    bound = None

    async def create(self, node):
        await super().create(node)
        self.claims = (await super().issue(node)).claims
        self.key, _ = await credentials.create_credential(node.ctx, self.claims)

    async def issue(self, node):
        return await credentials.redeem_credential(node.ctx, {"access": self.key}, lambda *_: True)

    async def revoke(self, node):
        await credentials.delete_credential(node.ctx, self.claims, self.key)


class RevokedChain(Access):
    async def revoke(self, node):
        body = {"operation_revocation": {"root_jti": "root"}}
        assert (await node.request("POST", "/v4/operation-revocations", json=body, token=self.user.token)).status == 204


class DeletedClient(Access):
    async def create(self, node):
        self.client = self.user.id
        assert (await node.register(self.client)).status == 201

    async def revoke(self, node):
        assert (await node.admin("DELETE", f"clients/{self.client}")).status == 204


class DisabledClient(DeletedClient):
    async def revoke(self, node):
        assert (await node.update(self.client, enabled=False)).status == 200

    async def reinstate(self, node):
        assert (await node.update(self.client, enabled=True, delegation={"max_role_ids": []})).status == 200


class NarrowedClient(DisabledClient):
    async def revoke(self, node):
        await node.set_policy(self.client, max_role_ids=["reader"])


class WithdrawnKey(Access):
    """The signing key of a domain of its own."""

    async def create(self, node):
        self.domain_id = self.user.id
        node.ctx.keystone.users.in_own_domain.add(self.user.id)
        await node.ctx.keys.ensure(self.user.id)
        self.kid = (await node.admin("POST", "rotate-signing-key", domain=self.user.id))["signing_key"]["kid"]

    async def works(self, node):
        response = await node.admin("GET", "jwks", domain=self.user.id)
        return self.kid in [key["kid"] for key in response.body.get("keys", ())]

    async def revoke(self, node):
        body = {"emergency": True, "withdraw_previous": True, "revoke_jtis": ["stolen"]}
        staged = await node.admin("POST", "rotate-signing-key", body, domain=self.user.id)
        request = ConfirmBody(rotation_id=staged["signing_key"]["emergency"]["rotation_id"])
        other = Caller(AuthType.PLAIN, user_id="other", system=True, roles={"admin": "admin"})
        await confirm_rotation(node.ctx, other, self.user.id, request)


class KeystoneChange(Access):
    """Access that ends and returns in Keystone. No rollback or restore of the store changes that."""

    bound = KEYSTONE_BOUND


class DisabledUser(KeystoneChange):
    async def revoke(self, node):
        node.ctx.keystone.users.disabled.add(self.user.id)

    async def reinstate(self, node):
        node.ctx.keystone.users.disabled.remove(self.user.id)


class LostRole(KeystoneChange):
    """The user stays a reader, so the token is narrowed."""

    async def revoke(self, node):
        node.ctx.keystone.users.readers.add(self.user.id)

    async def reinstate(self, node):
        node.ctx.keystone.users.readers.remove(self.user.id)


class DisabledGrantor(DisabledUser, DeletedGrant):
    pass


class GrantorLostRole(LostRole, DeletedGrant):
    pass


class PausedGrant(DisabledGrantor):
    """A redemption shows the service that the grantor is disabled."""

    bound = SERVICE_BOUND

    async def revoke(self, node):
        await super().revoke(node)
        assert not await self.works(node)
        assert (await node.ctx.grants.get(self.grant["id"])).loss


KEYSTONE_KINDS = [DisabledUser, LostRole, DisabledGrantor, GrantorLostRole, PausedGrant]
KINDS = [
    DeletedGrant,
    DisabledGrant,
    DeletedWorkload,
    DisabledWorkloadGrant,
    DeletedCredential,
    RevokedChain,
    DeletedClient,
    DisabledClient,
    NarrowedClient,
    WithdrawnKey,
]


async def create(kind, node):
    access = kind()
    await access.create(node)
    assert await access.works(node)
    return access
