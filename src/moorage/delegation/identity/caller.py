"""An authenticated caller, and how it authenticated."""

from dataclasses import dataclass, field
from enum import StrEnum
from typing import Final

from .models import KeystoneToken, Roles, UserOnProject


class AuthType(StrEnum):
    """How a caller authenticated. Unlike a token's scope, this cannot be changed by rescoping."""

    PLAIN = "plain"
    APP_CRED = "app_cred"
    RESTRICTED_APP_CRED = "restricted_app_cred"
    ACCESS_RULES = "app_cred_with_access_rules"
    TRUST = "trust"
    EC2 = "ec2"
    OAUTH = "oauth"
    SERVICE_GRANT = "service_grant"
    ON_BEHALF_OF = "on_behalf_of"
    SVID = "svid"
    WORKLOAD = "workload"


FIRST_PARTY: Final = frozenset({AuthType.PLAIN, AuthType.APP_CRED, AuthType.RESTRICTED_APP_CRED})
"""The user's own credentials, as opposed to authority that they handed to another party."""


@dataclass(frozen=True, slots=True)
class Caller:
    """A user with a token, or a service with an SVID. Fields that do not apply are empty."""

    auth_type: AuthType
    user_id: str = ""
    user_domain_id: str = ""
    project_id: str = ""
    project_domain_id: str = ""
    domain_id: str = ""
    system: bool = False
    roles: Roles = field(default_factory=dict)
    app_cred_id: str = ""
    expires_at: int = 0
    client_id: str = ""
    spiffe_id: str = ""
    is_resolver: bool = False
    issued_at: int = 0
    workload: str = ""
    """`PROJECT_ID/NAME`, during a workload's login."""

    @property
    def is_delegated(self) -> bool:
        """Whether the caller is confined to the project of its credential."""
        return self.auth_type not in (AuthType.PLAIN, AuthType.SVID)

    @property
    def subject(self) -> UserOnProject:
        return UserOnProject(self.user_id, self.user_domain_id, self.project_id, self.project_domain_id)


def caller_from_keystone(token: KeystoneToken) -> Caller:
    project = None if token.is_domain else token.project
    return Caller(
        auth_type=_auth_type(token),
        user_id=token.user.id,
        user_domain_id=token.user.domain.id,
        project_id=project.id if project else "",
        project_domain_id=project.domain.id if project else "",
        domain_id=token.domain.id if token.domain else "",
        system=bool(token.system and token.system.get("all")),
        roles={role.id: role.name for role in token.roles},
        app_cred_id=token.application_credential.id if token.application_credential else "",
        expires_at=int(token.expires_at.timestamp()),
        issued_at=int(token.issued_at.timestamp()),
    )


def _auth_type(token: KeystoneToken) -> AuthType:
    methods = set(token.methods)
    if token.trust is not None:
        return AuthType.TRUST
    if token.oauth1 is not None or token.oauth2_credential is not None or methods & {"oauth1", "oauth2_credential"}:
        return AuthType.OAUTH
    # A Fernet token drops methods missing from [auth] methods, as ec2credential usually is before Keystone 30.
    if "ec2credential" in methods or methods <= {"token"}:
        return AuthType.EC2
    credential = token.application_credential
    if credential is None:
        # Assume the strictest kind if Keystone does not describe the credential.
        return AuthType.ACCESS_RULES if "application_credential" in methods else AuthType.PLAIN
    if credential.access_rules is not None:
        return AuthType.ACCESS_RULES
    return AuthType.RESTRICTED_APP_CRED if credential.restricted else AuthType.APP_CRED
