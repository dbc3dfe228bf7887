"""The service's own Keystone account: its client and the permissions it needs."""

from __future__ import annotations

import ssl
import uuid
from typing import Final

from moorage.core.errors import InputError
from moorage.delegation import metrics
from moorage.delegation.config import KeystoneOptions, read_secret
from moorage.delegation.errors import Unavailable
from moorage.delegation.models import utcnow
from moorage.http.client import Calls
from moorage.openstack.identity.client import Identity, Login, Tokens
from moorage.openstack.identity.errors import Forbidden, IdentityError, NotFound, Unauthorized

REQUIRED_READS: Final = {
    "identity:get_user": "/users/{id}",
    "identity:get_domain": "/domains/{id}",
    "identity:get_project": "/projects/{id}",
    "identity:list_role_assignments": "/role_assignments?user.id={id}",
    "identity:list_role_inference_rules": "/role_inferences",
    "identity:list_roles": "/roles?name={id}",
    "identity:list_domain_roles": "/roles?domain_id={id}",
    "identity:list_services": "/services?type={id}",
    "identity:list_endpoints": "/endpoints?service_id={id}",
    "identity:get_application_credential": "/users/{id}/application_credentials/{id}",
    "identity:list_revoke_events": "/OS-REVOKE/events?since=9999-01-01",
}
"""Keystone policy rules, each with a cheap request that it guards."""


def tls_context(options: KeystoneOptions) -> ssl.SSLContext | None:
    try:
        return ssl.create_default_context(cafile=options.ca_file) if options.ca_file else None
    except OSError:
        raise InputError("keystone.ca_file", "cannot be loaded", "Use a readable file of PEM certificates") from None


def create_client(options: KeystoneOptions, http: Calls) -> Identity:
    # Domain scope is not offered: Keystone shows a domain reader no roles in other domains, which looks like role loss.
    login = Login(
        options.auth_url,
        options.username,
        read_secret(options.password_file, "keystone.password_file"),
        user_domain=options.user_domain_name,
        project=options.project_name,
        project_domain=options.project_domain_name,
    )

    def count(method: str) -> None:
        metrics.KEYSTONE_REQUESTS.labels(method).inc()

    return Identity(http, login, Tokens(utcnow), count, tls_context(options))


async def check_account(client: Identity) -> None:
    """Raise InputError if the account cannot log in or lacks a permission, and Unavailable if Keystone is down."""
    denied = []
    for rule, path in REQUIRED_READS.items():
        try:
            await client.call("GET", path.format(id=uuid.uuid4().hex))
        except NotFound:
            continue
        except Forbidden:
            denied.append(rule)
        except Unauthorized:
            fix = "Check password_file, and that the account has a role on the system or on project_name"
            raise InputError("keystone.username", "Keystone refused the login", fix) from None
        except IdentityError as error:
            raise Unavailable("Keystone", f"keystone.auth_url: {error}") from None
    if denied:
        fix = "Give it the reader and service roles on the system, or allow these rules in Keystone's policy"
        raise InputError("keystone.username", f"the account is denied {', '.join(denied)}", fix)
