"""Find the stack owners whose roles depend on a federated group membership."""

from collections.abc import Sequence
from contextlib import suppress
from functools import cache, cached_property

from moorage.core.meta import JsonObject
from moorage.delegation.grants.federation import find_lapse
from moorage.delegation.grants.models import Lapse
from moorage.delegation.identity.models import Membership, RoleAssignment, role_sources
from moorage.openstack.clouds.responses import Absent

from .cloud import Cloud


class OwnerLapses:
    """Heat shows only an owner's name. A trust identifies them, and otherwise the name is looked up."""

    def __init__(self, cloud: Cloud, trusts: Sequence[JsonObject]) -> None:
        self._read = cloud.read_keystone
        self._trusts = trusts
        self.of = cache(self._find)

    def _find(self, project_id: str, owner: str | None) -> Lapse | None:
        if not (owner and self._federated_domains):
            return None

        for user_id in self._user_ids(project_id, owner):
            with suppress(Absent):  # a stack can outlive its owner and its project
                if lapse := self._lapse(project_id, user_id):
                    return lapse
        return None

    @cached_property
    def _federated_domains(self) -> set[str]:
        providers = self._read("OS-FEDERATION", "identity_providers")["identity_providers"]
        return {provider["domain_id"] for provider in providers}

    def _user_ids(self, project_id: str, name: str) -> list[str]:
        trusts = [trust for trust in self._trusts if (trust["project_id"], trust["trustor"]) == (project_id, name)]
        if trusts:
            return sorted({trust["trustor_user_id"] for trust in trusts})

        queries = [{"name": name, "domain_id": id} for id in sorted(self._federated_domains)]
        return [user["id"] for query in queries for user in self._read("users", query=query)["users"]]

    def _lapse(self, project_id: str, user_id: str) -> Lapse | None:
        if not self._read("users", user_id)["user"].get("federated"):
            return None

        query = {"effective": "1", "include_names": "1", "user.id": user_id, "scope.project.id": project_id}
        rows = self._read("role_assignments", query=query)["role_assignments"]
        sources = role_sources(map(RoleAssignment.model_validate, rows))
        memberships = [Membership.model_validate(group) for group in self._read("users", user_id, "groups")["groups"]]

        if not sources and not any(group.membership_expires_at for group in memberships):
            return Lapse(at=None)  # Keystone hides a membership that has already lapsed
        return find_lapse(sources.keys(), sources, memberships)
