"""The claims of a delegated access token. The same model checks their invariants at signing and at validation."""

import re
from collections.abc import Sequence
from typing import Annotated, Final, Literal, Self

from pydantic import ConfigDict, Field, model_validator

from moorage.core.meta import JsonObject
from moorage.delegation.identity.models import Access, Named, Roles, UserOnProject
from moorage.delegation.models import Record
from moorage.delegation.roles import LABEL_PREFIX

_CONTROL: Final = re.compile(r"[\x00-\x1f\x7f]")


def _one_line(name: str) -> str:
    """Percent-encode the control characters in a name.

    Keystone allows control characters in names, which services copy into headers.
    """
    return _CONTROL.sub(lambda match: f"%{ord(match[0]):02X}", name)


class Actor(Record):
    """The party that acts for the user. It cannot contain another actor."""

    model_config = ConfigDict(extra="forbid")

    client_id: str | None = None
    sub_type: Literal["spiffe", "user_id", "workload"]
    sub: str

    @property
    def labels(self) -> tuple[str, ...]:
        """The labels that tell policies what kind of actor holds the token.

        No label has a workload's name, because any member can choose it.
        """
        if self.sub_type == "spiffe":
            return f"{LABEL_PREFIX}service", f"{LABEL_PREFIX}service:{self.client_id}"
        if self.sub_type == "workload":
            return (f"{LABEL_PREFIX}workload",)
        return (f"{LABEL_PREFIX}user",)


class GrantContext(Record):
    auth_method: Literal["service_grant"] = "service_grant"
    grant_id: str
    delegated_project_id: str


class ExchangeContext(Record):
    """Identifies the Keystone token that started a chain of exchanges. Renewals copy it unchanged."""

    auth_method: Literal["on_behalf_of"] = "on_behalf_of"
    actor_client_id: str
    auth_time: int
    root_jti: str
    root_chain_id: str | None = None
    delegated_project_id: str | None = None
    origin: Literal["app_cred"] | None = None
    app_cred_id: str | None = None


class OpenStackContext(Record):
    user_id: str
    user_name: str
    user_domain_id: str
    user_domain_name: str
    scope_type: Literal["project"]
    project_id: str
    project_name: str
    project_domain_id: str
    project_domain_name: str
    scope_roles: Annotated[list[Named], Field(min_length=1)]
    roles: list[str]

    @classmethod
    def from_access(cls, access: Access, labels: Sequence[str] = ()) -> Self:
        if not (access.user and access.user_domain and access.project and access.project_domain):
            raise ValueError("a token needs an existing user and project")
        roles = {**access.roles, **{label: label for label in labels}}
        ordered = [*sorted(access.roles, key=roles.__getitem__), *labels]
        return cls.model_validate(
            {
                "user_id": access.user.id,
                "user_name": _one_line(access.user.name),
                "user_domain_id": access.user_domain.id,
                "user_domain_name": _one_line(access.user_domain.name),
                "scope_type": "project",
                "project_id": access.project.id,
                "project_name": _one_line(access.project.name),
                "project_domain_id": access.project_domain.id,
                "project_domain_name": _one_line(access.project_domain.name),
                "scope_roles": [{"id": id, "name": roles[id]} for id in ordered],
                "roles": [roles[id] for id in ordered],
            }
        )


class Claims(Record):
    iss: str
    sub: str
    aud: str | Annotated[list[str], Field(min_length=1)]
    client_id: str | None = None
    act: Actor
    iat: int
    nbf: int
    exp: int
    jti: str
    amr: list[str]
    token_use: Literal["access"]
    scope: str
    grant_version: int | None = None
    delegation_context: Annotated[GrantContext | ExchangeContext, Field(discriminator="auth_method")]
    openstack_context: OpenStackContext

    @model_validator(mode="after")
    def _check_invariants(self) -> Self:
        delegation = self.delegation_context
        scope = self.openstack_context
        if self.sub != scope.user_id or delegation.delegated_project_id not in (None, scope.project_id):
            raise ValueError("the token's scope differs from what was delegated")
        if self.client_id != self.act.client_id or (self.act.sub_type == "spiffe") != bool(self.client_id):
            raise ValueError("client_id differs from the actor")
        if isinstance(delegation, ExchangeContext) and delegation.actor_client_id != self.client_id:
            raise ValueError("the chain belongs to another actor")
        if self.workload is not None and self.workload.partition("/")[0] != scope.project_id:
            raise ValueError("the workload belongs to another project")
        return self

    @property
    def subject(self) -> UserOnProject:
        scope = self.openstack_context
        return UserOnProject(self.sub, scope.user_domain_id, scope.project_id, scope.project_domain_id)

    @property
    def roles(self) -> Roles:
        """The token's authority, which excludes its labels."""
        listed = self.openstack_context.scope_roles
        return {role.id: role.name for role in listed if not role.id.startswith(LABEL_PREFIX)}

    @property
    def has_labels(self) -> bool:
        return len(self.roles) < len(self.openstack_context.scope_roles)

    @property
    def workload(self) -> str | None:
        return self.act.sub if self.act.sub_type == "workload" else None

    def actor_details(self) -> JsonObject:
        if self.workload is not None:
            return {"client_id": None, "spiffe_id": None, "user_id": None, "workload": self.workload}

        is_service = self.act.sub_type == "spiffe"
        return {
            "client_id": self.client_id,
            "spiffe_id": self.act.sub if is_service else None,
            "user_id": None if is_service else self.act.sub,
        }

    def audit_details(self) -> JsonObject:
        delegation = self.delegation_context
        return {
            "grant_id": delegation.grant_id if isinstance(delegation, GrantContext) else None,
            "root_jti": delegation.root_jti if isinstance(delegation, ExchangeContext) else None,
            "grantor_user_id": self.sub,
            "actor": self.actor_details(),
            "delegated_project_id": self.openstack_context.project_id,
            "roles": list(self.roles.values()),
            "jti": self.jti,
            "aud": self.aud,
        }
