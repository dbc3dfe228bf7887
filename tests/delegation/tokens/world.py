"""Call the delegation service's operations directly, with a real store and real keys, and a Keystone that tests edit.

By default, Alice has granted the role `member` on her project to the client `heat`.
"""

from dataclasses import replace
from datetime import timedelta

from tests.delegation.harness import HEAT
from tests.delegation.static_keystone import DOMAIN, StaticKeystone

from moorage.delegation.clients.authentication import AuthenticatedClient
from moorage.delegation.clients.models import SERVICE_GRANT, TOKEN_EXCHANGE, Client, DelegationPolicy
from moorage.delegation.errors import ApiError
from moorage.delegation.grants.models import ClientGrantee, CreatedVia, Grant, Target
from moorage.delegation.identity.caller import AuthType, Caller
from moorage.delegation.identity.models import Access, Named, Project, User
from moorage.delegation.models import utcnow
from moorage.delegation.spiffe.ids import parse_id
from moorage.delegation.store.base import Transaction
from moorage.delegation.tokens.redemption import redeem_as_service
from moorage.delegation.tokens.request import RedemptionRequest
from moorage.delegation.tokens.signing import InvalidToken
from moorage.delegation.tokens.validation import validate
from moorage.delegation.workloads.models import WorkloadGrantee

ISSUER = "https://127.0.0.1:1"
WORKLOAD = WorkloadGrantee(name="deploy", issuer=ISSUER, subject="repository", claims={}, keys=())
ALICE = Caller(AuthType.PLAIN, "alice", "default", "project", "default", roles={"member": "member", "reader": "reader"})


def access(*roles, **changes):
    user = User(id="alice", name="alice", enabled=True, domain_id="default")
    project = Project(id="project", name="project", enabled=True, domain_id="default")
    return replace(Access(user, DOMAIN, project, DOMAIN, {role: role for role in roles}), **changes)


def disabled(item):
    return item.model_copy(update={"enabled": False})


def client(*, enabled=True, domain_id="default", client_id="heat", **policy):
    policy = {"service_grants": True, "on_behalf_of": True, "max_operation_lifetime": 86400, **policy}
    return Client(
        client_id=client_id,
        provider_id=client_id,
        domain_id=domain_id,
        token_endpoint_auth_method="tls_client_auth",
        created_at=utcnow(),
        updated_at=utcnow(),
        enabled=enabled,
        grant_types=(SERVICE_GRANT, TOKEN_EXCHANGE),
        spiffe_ids=(HEAT,),
        delegation=DelegationPolicy(**policy),
    )


def grant(*, roles=("member",), expires_in=None, **changes):
    """`expires_in` is in seconds from now."""
    return Grant(
        id="grant",
        domain_id="default",
        grantor_user_id="alice",
        grantee=ClientGrantee(client_id="heat", client_domain_id="default"),
        target=Target(project_id="project"),
        project_domain_id="default",
        roles=tuple(Named(id=role, name=role) for role in roles),
        expires_at=None if expires_in is None else utcnow() + timedelta(seconds=expires_in),
        description=None,
        created_at=utcnow(),
        created_via=CreatedVia(auth_method="plain"),
    ).model_copy(update=changes)


class EditableKeystone(StaticKeystone):
    def __init__(self):
        super().__init__()
        self.alice = access("member", "reader")
        self.bob = User(id="bob", name="bob", enabled=True, domain_id="default")
        self.bobs_domain = DOMAIN
        self.events = []
        self.credential = None
        self.during_read = None
        """A coroutine that runs during the next read of Alice's access."""

    async def access(self, subject):
        change, self.during_read = self.during_read, None
        if change:
            await change
        return self.alice

    async def user(self, user_id):
        return self.bob

    async def domain(self, domain_id):
        return self.bobs_domain

    async def revocations(self, since):
        return self.events

    async def application_credential(self, user_id, credential_id):
        return self.credential


class World:
    def __init__(self, ctx):
        self.keystone = EditableKeystone()
        self.ctx = replace(ctx, keystone=self.keystone)

    def configure(self, **options):
        config = self.ctx.config
        changed = config.model_copy(update={"delegation": config.delegation.model_copy(update=options)})
        self.ctx = replace(self.ctx, config=changed)

    async def write(self, entries):
        assert await self.ctx.store.commit(Transaction(writes=entries))

    async def save(self, item):
        """Store a client, grant or keyring, in place of the one with its ID."""
        transaction = Transaction()
        if isinstance(item, Client):
            self.ctx.clients.save(transaction, item)
        elif isinstance(item, Grant):
            await self.ctx.grants.replace(transaction, await self.ctx.grants.get(item.id), item)
        else:
            self.ctx.keys.save(transaction, item)
        assert await self.ctx.store.commit(transaction)

    async def delete_grant(self):
        transaction = Transaction()
        await self.ctx.grants.replace(transaction, await self.ctx.grants.get("grant"), None)
        assert await self.ctx.store.commit(transaction)

    async def change(self, *changes):
        """Each change is a client or grant to store, Alice's new access, or options to set."""
        for item in changes:
            if isinstance(item, Access):
                self.keystone.alice = item
            elif isinstance(item, dict):
                self.configure(**item)
            else:
                await self.save(item)

    async def redeem(self, grant_id="grant", domain_id="default", **narrowing):
        service = AuthenticatedClient(await self.ctx.clients.get("heat"), parse_id(HEAT))
        return await redeem_as_service(self.ctx, service, domain_id, RedemptionRequest(grant_id, **narrowing))

    async def roles_of(self, token, service_types=None, **options):
        """Return the roles that validation finds, or None if the token is invalid."""
        try:
            claims = await validate(self.ctx, token.text, service_types, **options)
        except InvalidToken:
            return None

        assert claims.scope.split() == sorted(claims.roles.values())
        return claims.openstack_context.roles


async def outcome(request):
    """Return the scope of the issued token, or the status and code of the refusal."""
    try:
        return (await request).claims.scope
    except ApiError as error:
        return error.status, error.code
