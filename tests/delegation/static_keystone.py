"""Keystone facts supplied in process, for property tests and for measuring the service alone."""

from datetime import timedelta
from types import SimpleNamespace

from moorage.delegation.identity.keystone import Keystone
from moorage.delegation.identity.models import Access, Domain, KeystoneToken, Project, Role, Service, User
from moorage.delegation.models import utcnow

DOMAIN = Domain(id="default", name="Default", enabled=True)
ROLES = ("admin", "member", "reader", "operator")
SERVICE_TYPES = ("image", "compute", "network", "object-store")
STATIC_CLOUD = SimpleNamespace(url="http://keystone.invalid", system_token="system")


def static_user(name):
    return SimpleNamespace(id=name, project_id=name, token=name)


class StaticKeystone(Keystone):
    """Every user has the `live` roles everywhere. The token NAME belongs to user NAME on project NAME."""

    def __init__(self):
        super().__init__(client=None, timeout=1)
        if hasattr(self, "clock"):  # older releases, which also use this class, have none
            self.clock.leads = lambda: [(0, 0)]
        self.live = {"member", "reader"}
        self.implied = {"admin": frozenset({"member"}), "member": frozenset({"reader"})}

    async def access(self, subject):
        user = User(id=subject.user_id, name="user", enabled=True, domain_id=DOMAIN.id)
        project = Project(id=subject.project_id, name="project", enabled=True, domain_id=DOMAIN.id)
        return Access(user, DOMAIN, project, DOMAIN, {role: role for role in self.live})

    async def validate(self, token):
        named, now = {"id": token, "name": token, "domain": DOMAIN}, utcnow()
        scope = {"system": {"all": True}} if token == "system" else {"project": named}
        return KeystoneToken(
            user=named,
            methods=["password"],
            audit_ids=["root"],
            issued_at=now,
            expires_at=now + timedelta(hours=1),
            roles=[{"id": role, "name": role} for role in (ROLES if token == "system" else self.live)],
            **scope,
        )

    async def login_time(self, token):
        return int((token.expires_at - timedelta(hours=1)).timestamp())

    async def domain(self, domain_id):
        return DOMAIN

    async def roles(self, domain_id=None):
        return [] if domain_id else [Role(id=role, name=role) for role in ROLES]

    async def revocations(self, since):
        return []

    async def _implied_roles(self):
        return self.implied

    async def _pages(self, model, collection, query):
        return [Service(id=name, type=name, enabled=True) for name in SERVICE_TYPES if model is Service]
