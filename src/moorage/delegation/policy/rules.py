"""Default policy rules and their input. `delegation.rego` has the same rules for Open Policy Agent."""

from typing import Final

from moorage.core.meta import JsonObject
from moorage.delegation.identity.caller import Caller

BUILDING_BLOCKS: Final = {
    "system_admin": "role:admin and system:all",
    "system_reader": "(role:admin or role:reader) and system:all",
    "domain_admin": "(role:admin or role:manager) and (domain_id:%(domain_id)s or domain_id:%(project_domain_id)s)",
    "project_admin": "(role:admin or role:manager) and project_id:%(project_id)s",
    "grantor": "user_id:%(grantor_user_id)s",
    "grantee": "user_id:%(grantee_user_id)s or (auth_type:svid and actor.client_id:%(grantee_client_id)s)",
    "party": "rule:grantor or rule:grantee or rule:project_admin or rule:domain_admin",
    "workload_peer": "role:member and project_id:%(project_id)s and 'workload':%(grantee_type)s",
    "within_boundary": "is_delegated:False or delegated_project_id:%(project_id)s",
}
ACTIONS: Final = {
    "delegatable_service:list": "@",
    "service_grant:create": "rule:grantor and rule:within_boundary",
    "service_grant:list": "rule:party or rule:workload_peer or rule:system_reader",
    "service_grant:show": (
        "(rule:party or rule:workload_peer or rule:system_reader or is_resolver:True) and rule:within_boundary"
    ),
    "service_grant:delete": "(rule:party or rule:system_admin) and rule:within_boundary",
    "workload_grant:create": "role:member",
    "oauth2_client:list": "rule:system_reader or rule:domain_admin",
    "oauth2_client:show": "rule:system_reader or rule:domain_admin",
    "oauth2_client:create": "rule:system_admin",
    "oauth2_client:update": "rule:system_admin",
    "oauth2_client:delete": "rule:system_admin",
    "project:read": "role:admin",
    "signing_key:ensure": "rule:system_admin",
    "signing_key:rotate": "rule:system_admin",
    "token:validate": "role:service or role:admin or rule:system_reader or user_id:%(user_id)s",
}


def credentials(caller: Caller) -> JsonObject:
    """Describe a caller to the policy engine. This allowlist keeps secrets out of it."""
    return without_empty(
        {
            "auth_type": caller.auth_type.value,
            "user_id": caller.user_id,
            "user_domain_id": caller.user_domain_id,
            "project_id": caller.project_id,
            "domain_id": caller.domain_id,
            "system": "all" if caller.system else "",
            "roles": sorted(caller.roles.values()),
            "is_delegated": caller.is_delegated,
            "delegated_project_id": caller.project_id if caller.is_delegated else "",
            "is_resolver": caller.is_resolver,
            "actor": without_empty({"client_id": caller.client_id, "spiffe_id": caller.spiffe_id}),
        }
    )


def without_empty(values: JsonObject) -> JsonObject:
    """Drop unset values, so that two of them never compare as equal in a rule."""
    return {name: value for name, value in values.items() if value not in ("", None)}
