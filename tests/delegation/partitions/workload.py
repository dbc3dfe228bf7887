"""The users, services and administrators of a history, who create, use and revoke access at random nodes."""

import asyncio
import random
import uuid
from dataclasses import dataclass
from functools import partial

from tests.delegation.harness import spiffe_id
from tests.delegation.partitions.history import KEYSTONE_CHANGES, NODES, UNAVAILABLE, Kind
from tests.delegation.partitions.recorder import key_id
from tests.real.delegation.cloud import SYSTEM

NEEDED_ROLE = "member"
"""The API behind the workers refuses a token without it."""
RECENT = 4
"""The number of newest grants or assertions that are used again."""
RECENT_FOR_WORKERS = 12
"""Enough that workers still get a token when the bound of its revocation has passed."""


@dataclass
class Access:
    """A grant to the client with this name, and one of its tokens."""

    client: str
    client_id: str
    grant: dict
    token: str = ""

    @property
    def targets(self):
        return self.grant["id"], self.client_id

    @property
    def token_targets(self):
        return *self.targets, key_id(self.token)


class Workload:
    """Nothing revokes `steady` or `asserted`. They are in a domain of their own, whose signing key is not withdrawn."""

    def __init__(self, recorder, cloud, seed):
        self._recorder = recorder
        self._send = recorder.send
        self._chance = random.Random(seed)
        self._recent = []
        self._assertions = []
        self._to_delete = None
        self._to_disable = None

        self._cloud = cloud
        self._user = cloud.user("member")
        self._steady_user = cloud.user("member", domain_id=cloud.create("domain"))
        second_admin = cloud.user()
        second_admin.assign("admin", on="system")
        self._second_admin_token = second_admin.login(SYSTEM)

        self.steady = None
        self._asserted = None
        self._lost_in_keystone = {}
        """A user and their access, by the kind of change that ends it."""

    async def prepare(self):
        """Create the access that lasts for the whole history. Return False if the nodes were unavailable."""
        client, asserting_client = await self._register(), await self._register(jwt=True)
        if not (client and asserting_client):
            return False

        self.steady = await self._obtain_access(self._steady_user, client)
        self._asserted = await self._create_grant(self._steady_user, asserting_client)
        if not (self.steady and self._asserted and await self._obtain_access(self._user, client)):
            return False

        return await self._obtain_access_to_lose(client)

    def for_workers(self):
        lost = (access for _user, access in self._lost_in_keystone.values())
        return [self.steady, *lost, *self._recent[-RECENT_FOR_WORKERS:]]

    def actions(self):
        """Return each action with its mean pause in seconds. They all repeat at the same time."""
        return [
            *((partial(self.use_access, node), 1.5) for node in NODES),
            (self.replay_assertion, 3),
            (self.delete_grant, 3),
            (self.disable_client, 5),
            (self.withdraw_key, 12),
        ]

    async def use_access(self, node):
        await self._send(Kind.PROBE, node, lambda service: service.request("GET", "/readyz"))

        recent = self._chance.choice(self._recent[-RECENT:])
        access = self._chance.choice([self.steady, recent])
        await self._redeem(access, node)
        await self._validate(access, node)

    async def replay_assertion(self):
        """Send a new assertion to all nodes at once, and an earlier one to one node."""
        nonce = uuid.uuid4().hex
        domain = self._asserted.grant["domain_id"]
        self._assertions.append((nonce, self._recorder.services[0].assertion(self._asserted.client, domain, jti=nonce)))

        await asyncio.gather(*(self._assert(node, *self._assertions[-1]) for node in NODES))
        await self._assert(self._chance.choice(NODES), *self._chance.choice(self._assertions[-RECENT:]))

    async def delete_grant(self):
        """Delete the grant of the previous round, which a node may have seen before it was cut off."""
        if access := self._to_delete:
            await self._revoke(
                Kind.DELETE,
                access.grant["id"],
                access,
                lambda service: service.delete(access.grant, token=self._user.token),
            )

        self._to_delete = await self._obtain_access(self._user, self.steady.client)
        if self._to_delete:
            await self._use_everywhere(self._to_delete)

    async def disable_client(self):
        """Disable the client of the previous round."""
        if access := self._to_disable:
            await self._revoke(
                Kind.DISABLE, access.client_id, access, lambda service: service.update(access.client, enabled=False)
            )

        client = await self._register()
        self._to_disable = await self._obtain_access(self._user, client) if client else None
        if self._to_disable:
            await self._use_everywhere(self._to_disable)

    async def withdraw_key(self):
        access = await self._obtain_access(self._user, self.steady.client)
        if access is None:
            return

        body = {"emergency": True, "withdraw_previous": True}
        staged = await self._send_to_any(Kind.STAGE, lambda service: service.admin("POST", "rotate-signing-key", body))
        if staged.status != 200:
            return

        key = staged["signing_key"]
        confirmation = {"rotation_id": key["emergency"]["rotation_id"]}

        def confirm(service):
            return service.admin("POST", "confirm-rotate-signing-key", confirmation, token=self._second_admin_token)

        await self._revoke(Kind.WITHDRAW, key["kid"], access, confirm)

    async def list_grants(self, node):
        """Record the grants of both users. Return False if the node was unavailable."""
        stored = {}
        for user in (self._user, self._steady_user):
            service = self._recorder.services[node]
            response = await service.request("GET", "/v4/service-grants?limit=1000", token=user.token)
            if response.status == UNAVAILABLE:
                return False
            stored |= {grant["id"]: grant["description"] for grant in response["service_grants"]}

        self._recorder.history.stored_grants[node] = stored
        return True

    async def change_users(self):
        """Disable a user, and remove one role of another. Only workers get their tokens, so no node notices first."""
        changes = {
            Kind.DISABLE_USER: lambda user: self._cloud.update("user", user.id, enabled=False),
            Kind.REMOVE_ROLE: lambda user: user.unassign(NEEDED_ROLE),
        }
        for kind, (user, access) in self._lost_in_keystone.items():
            await self._recorder.change_keystone(kind, partial(changes[kind], user), access.grant["id"])

    async def _obtain_access_to_lose(self, client):
        for kind in KEYSTONE_CHANGES:
            user = self._cloud.user(NEEDED_ROLE, "operator", domain_id=self._steady_user.domain_id)
            access = await self._obtain_access(user, client)
            if access is None:
                return False

            self._recent.remove(access)
            self._lost_in_keystone[kind] = user, access

        return True

    async def _revoke(self, kind, target, access, request):
        """Revoke at one node, and then try the access at all of them."""
        await self._send_to_any(kind, request, targets=(target,))
        await self._use_everywhere(access)

    async def _use_everywhere(self, access):
        await asyncio.gather(*(use(access, node) for use in (self._redeem, self._validate) for node in NODES))

    async def _register(self, jwt=False):
        """Return the name of a new client, or None."""
        name = uuid.uuid4().hex
        response = await self._send_to_any(Kind.REGISTER, lambda service: service.register(name, jwt=jwt))
        return name if response.status == 201 else None

    async def _obtain_access(self, user, client):
        """Create a grant and redeem it. Return None if either fails."""
        access = await self._create_grant(user, client)
        if access is None:
            return None

        response = await self._send_to_any(Kind.REDEEM, partial(_redemption, access), targets=access.targets)
        if response.status != 200:
            return None

        access.token = response.token
        self._recent.append(access)
        return access

    async def _create_grant(self, user, client):
        """Send the request twice, as a caller does that has lost the first response."""
        key = uuid.uuid4().hex

        def create(service):
            return service.create_grant(user, client, description=key, headers={"Idempotency-Key": key})

        await self._send_to_any(Kind.CREATE, create, nonce=key)
        response = await self._send_to_any(Kind.CREATE, create, nonce=key)
        if response.status not in (200, 201):
            return None
        return Access(client, self._recorder.client_ids[client], response["service_grant"])

    async def _send_to_any(self, kind, request, **subject):
        """Try the nodes in a random order, until one is available."""
        for node in self._chance.sample(NODES, len(NODES)):
            response = await self._send(kind, node, request, **subject)
            if response.status != UNAVAILABLE:
                break
        return response

    async def _redeem(self, access, node):
        await self._send(Kind.REDEEM, node, partial(_redemption, access), targets=access.targets)

    async def _validate(self, access, node):
        def validate(service):
            headers = {"X-Subject-Token": access.token}
            return service.request("GET", "/v3/auth/tokens?nocatalog", token=access.token, headers=headers)

        await self._send(Kind.VALIDATE, node, validate, targets=access.token_targets)

    async def _assert(self, node, nonce, assertion):
        def redeem(service):
            return service.redeem(self._asserted.grant, assertion=assertion)

        await self._send(Kind.ASSERT, node, redeem, targets=self._asserted.targets, nonce=nonce)


def _redemption(access, service):
    return service.redeem(access.grant, svid=spiffe_id(access.client))
