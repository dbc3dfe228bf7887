"""Build the Identity client of a Keystone that Moorage deploys. The backends and projects share one token."""

from collections.abc import Callable
from dataclasses import replace

from moorage.core import conditions
from moorage.core.meta import JsonObject, key_of, status_of
from moorage.core.secret import SecretText
from moorage.core.secret_data import secret_bytes
from moorage.keystone.addresses import internal_endpoint
from moorage.keystone.connection.fault import Fault
from moorage.keystone.types.backend import READY
from moorage.keystone.types.service import AdminLogin
from moorage.kube.resources import SECRETS
from moorage.openstack.identity.client import Identity, Login, Tokens
from moorage.runtime.context import ReconcileContext

from .caches import tokens_of
from .reference import API_NOT_READY, NO_CREDENTIAL


def usability(keystone: JsonObject) -> tuple[bool, str]:
    """Check that the API is up and bootstrapped. Every login fails until the bootstrap Job completes."""
    stored = conditions.from_wire(status_of(keystone).get("conditions"))
    api, bootstrap, ready = (conditions.find(stored, name) for name in ("KeystoneAPIReady", "BootstrapReady", READY))

    if api is None or not api.is_true:
        # A reconcile that stops at an earlier step leaves the API's condition as it was, so Ready has the newer cause.
        cause = ready if ready and not ready.is_true else api
        return False, cause.message if cause else ""
    if bootstrap is not None and not bootstrap.is_true:
        return False, f"its administrator is not set up yet: {bootstrap.message}"
    return True, ""


def identity_of(
    ctx: ReconcileContext, keystone: JsonObject, counted: Callable[[str], None] = lambda _method: None
) -> Identity | Fault:
    """Return the administrator's client, or the reason why there is none."""
    key = key_of(keystone)
    bootstrap = keystone["spec"]["bootstrap"]
    secret_name = bootstrap["adminPasswordSecretRef"]["name"]
    password = _password(ctx.cache.get(SECRETS, key._replace(name=secret_name)), secret_name)
    if isinstance(password, Fault):
        return password

    tokens = tokens_of(ctx)
    bootstrapped = conditions.find(conditions.from_wire(status_of(keystone).get("conditions")), "BootstrapReady")
    since = bootstrapped.last_transition_time if bootstrapped else ""
    login = Login(internal_endpoint(key.name, key.namespace), bootstrap.get("adminUser", "admin"), password, since)

    if stored := status_of(keystone).get("adminLogin"):
        # A new password would count as a failure until bootstrap has set it.
        record = AdminLogin.model_validate(stored)
        secret = ctx.cache.get(SECRETS, key._replace(name=f"{key.name}-bootstrap"))
        if secret is None or secret["metadata"]["resourceVersion"] != record.secret_version:
            why = usability(keystone)[1] or "bootstrap has not set the administrator's new password yet"
            return Fault(API_NOT_READY, why)
        login = shared_login(tokens, replace(login, password=password_of(secret)), record)

    return Identity(ctx.workloads, login, tokens, counted)


def _password(secret: JsonObject | None, name: str) -> SecretText | Fault:
    if secret is None:
        return Fault(NO_CREDENTIAL, f"admin Secret {name} does not exist")

    try:
        password = secret_bytes(secret, "password").decode().rstrip("\r\n")
    except UnicodeDecodeError:
        return Fault(NO_CREDENTIAL, f"key password of admin Secret {name} is not UTF-8 text")

    if not password:
        return Fault(NO_CREDENTIAL, f"key password of admin Secret {name} is missing or empty")
    return SecretText(password)


def shared_login(tokens: Tokens, login: Login, record: AdminLogin) -> Login:
    """Return the login that controllers share, at the recorded revision and without retries after a rejection.

    Keystone counts failures without a time window, so no backoff is slow enough: a rejected password is never repeated.
    A recorded rejection is restored in `tokens`, because a restart empties them.
    """
    login = replace(login, since=record.revision, retry_rejected=False)
    if record.rejected:
        tokens.restore_rejection(login)
    return login


def password_of(secret: JsonObject) -> SecretText:
    """Read the Secret of the bootstrap Job."""
    return SecretText(secret_bytes(secret, "password").decode(errors="replace"))
