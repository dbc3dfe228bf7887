"""Recognize the accounts that software logs in with. Keystone has no such flag, so this follows conventions."""

from typing import Final

from moorage.keystone.access.accounts import Account, Source
from moorage.openstack.identity.administrators import service_convention

from .model import DEFAULT_DOMAIN_ID, Access, Kind

_BOOTSTRAP_SCOPES: Final = {("system", "all"), ("project", "admin")}


def service_evidence(account: Account, roles: list[Access], service_role_ids: set[str]) -> str:
    """Return why this is a service account, or nothing. `service_role_ids` are the roles that imply `service`."""
    for role in roles:
        if role.details["roleName"].lower() == "service" or role.details["roleId"] in service_role_ids:
            return f"it has the role {role.description}"

    projects = [role.details["scopeName"] for role in roles if role.details["scope"] == "project"]
    return service_convention(account.name, projects, is_local=account.source is Source.LOCAL)


def is_bootstrap_account(account: Account) -> bool:
    return _is_default_local(account) and account.is_named("admin")


def has_bootstrap_roles(account: Account, roles: list[Access]) -> bool:
    """Whether this is a local user of the default domain with the admin roles that bootstrap grants.

    The name is not checked, because bootstrap may use another. People are given the same roles, so they prove nothing.
    """
    direct = [role.details for role in roles if role.kind is Kind.ROLE]
    scopes = {(role["scope"], role["scopeName"]) for role in direct if role["roleName"] == "admin"}
    return _is_default_local(account) and scopes >= _BOOTSTRAP_SCOPES


def _is_default_local(account: Account) -> bool:
    return account.source is Source.LOCAL and account.domain_id == DEFAULT_DOMAIN_ID
