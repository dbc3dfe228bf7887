"""In-process Keystone facts in which several users share a project."""

from dataclasses import replace
from types import SimpleNamespace

from tests.delegation.static_keystone import DOMAIN, StaticKeystone

from moorage.delegation.errors import Unavailable
from moorage.delegation.identity.models import Named, User


def member(name, project_id="ada"):
    return SimpleNamespace(id=name, project_id=project_id, token=f"{name}@{project_id}")


class SharedProjects(StaticKeystone):
    """The token USER@PROJECT belongs to that user on that project. `assigned` overrides a user's `live` roles."""

    def __init__(self):
        super().__init__()
        self.assigned = {}
        self.federated = {}
        """Roles that a user has only in their token."""
        self.deleted = set()
        self.unreadable = set()

    async def access(self, subject):
        if subject.user_id in self.unreadable:
            raise Unavailable("Keystone", "simulated")

        access = await super().access(subject)
        if subject.user_id in self.deleted:
            return replace(access, user=None, roles={})
        return replace(access, roles={role: role for role in self.assigned.get(subject.user_id, self.live)})

    async def user(self, user_id):
        return User(id=user_id, name=user_id, enabled=True, domain_id=DOMAIN.id)

    async def validate(self, token):
        if "@" not in token:
            return await super().validate(token)

        user_id, project_id = token.split("@")
        roles = {*self.assigned.get(user_id, self.live), *self.federated.get(user_id, ())}
        changes = {
            "project": (await super().validate(project_id)).project,
            "roles": tuple(Named(id=role, name=role) for role in roles),
        }
        return (await super().validate(user_id)).model_copy(update=changes)
