"""Describe a service's database as a connection to test."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Final
from urllib.parse import unquote, urlsplit

from moorage.core.meta import JsonObject, annotations_of, controlled_by
from moorage.core.secret import SecretText
from moorage.core.secret_data import SecretFault, secret_bytes
from moorage.openstack.database.connection import CONNECTION_SECRET, database_identity, resolve_connection
from moorage.openstack.database.sql_account import Account, choose_account, has_static_account
from moorage.openstack.database.tls import STRICTNESS, mode_of, tls_files
from moorage.openstack.external.kinds import USER
from moorage.openstack.kinds import SECRET
from moorage.openstack.profile import ServiceInstance
from moorage.openstack.types import CABundleRef, Database, Deployment, SecretRef
from moorage.runtime.drift import APPLIED

from .connection import Connection, Unusable
from .decide import Live, Omission, Trial, connection_in_effect, in_effect_suffix
from .job import TrialCommand, script

NAME: Final = "database"
_SOURCES: Final = {
    "username": "spec.database.secretRef",
    "password": "spec.database.secretRef",
    "ca.crt": "spec.database.tls.caBundleSecretRef",
    "tls.crt": "spec.database.tls.clientCertSecretRef",
    "tls.key": "spec.database.tls.clientCertSecretRef",
}
Secrets = Mapping[str, JsonObject | None]


def database_trial(
    instance: ServiceInstance,
    pods: Deployment,
    annotations: Mapping[str, str],
    secrets: Secrets,
    live: Live,
    *,
    deployed: bool,
    cluster_problem: str = "",
    account: Account | None = None,
) -> Trial:
    """Describe the trial of a database on a server.

    Args:
        instance: has the declared database, with the address of a `clusterRef`.
        secrets: those that the database refers to, by name.
        cluster_problem: why a `clusterRef` is not ready, which postpones a move to it or to a new `account`.
        account: the login of a static `clusterRef`.
    """
    declared = _declared(instance, secrets, account)
    in_effect = _served(instance, secrets, live) if deployed else None

    is_new_account = account is not None and in_effect is not None and in_effect.user != account.name.encode()
    if cluster_problem and (is_new_account or _is_elsewhere(instance, in_effect)):
        declared = Unusable("spec.database.clusterRef", "ClusterNotReady", cluster_problem)

    command = TrialCommand(script("try_database.py"), pods)
    return Trial(instance, NAME, declared, in_effect, command, annotations, _omitted_mode(instance.database, in_effect))


def _omitted_mode(database: Database, in_effect: Connection | None) -> Omission | None:
    """Compare the default TLS mode with the one in use, if the manifest states none."""
    tls = database.tls
    if in_effect is None or (tls is not None and tls.mode is not None):
        return None

    running = mode_of(url_of(in_effect).reveal())
    default = tls.effective_mode if tls else "disabled"
    is_weaker = STRICTNESS[default] < STRICTNESS[running]
    is_stricter = STRICTNESS[default] > STRICTNESS[running] > 0  # turning TLS on is an ordinary edit
    if not (is_weaker or is_stricter):
        return None
    return Omission("spec.database.tls.mode", running, default, is_weaker)


def static_account(
    instance: ServiceInstance, secrets: Secrets, live: Live, *, deployed: bool, only_password: SecretText | None = None
) -> Account | None:
    """Choose the login of a static `clusterRef`. `live` includes the service's User.

    Pods cannot log in from the moment that their account has a new password. So it gets one only after any other change
    of the connection, whose trial may fail and keep the pods on the old password.

    Args:
        only_password: the password that the account has been given, while it cannot be given another.
    """
    ref = instance.database.secret_ref
    if ref is None or not has_static_account(instance.database):
        return None

    credentials, user = secrets.get(ref.name), live.get((USER.kind, instance.name))
    in_effect = _served(instance, secrets, live) if deployed else None
    if in_effect is None or not has_static_account(database_of(instance, in_effect)):
        return choose_account(instance, credentials, user)

    password_in_effect = SecretText(in_effect.values["password"].decode())
    account = choose_account(instance, credentials, user, password_in_effect)
    unrotated = replace(account, password=password_in_effect)

    declared = _declared(instance, secrets, unrotated)
    is_only_change = isinstance(declared, Connection) and declared.values == in_effect.values
    return account if is_only_change and only_password in (None, account.password) else unrotated


def is_move(trial: Trial) -> bool:
    """Whether another server is declared than the one in use."""
    return trial.is_pending and _is_elsewhere(trial.instance, trial.in_effect)


def url_of(connection: Connection) -> SecretText:
    return SecretText(connection.values["connection"].decode())


def database_of(instance: ServiceInstance, connection: Connection) -> Database:
    """Return the settings for pods. They mount the recorded TLS files, because the user's Secrets change untested."""
    database = Database.model_validate(connection.settings["database"])
    tls = database.active_tls
    if tls is None:
        return database

    record = f"{instance.name}-{in_effect_suffix(NAME)}"
    recorded = {"ca_bundle_secret_ref": CABundleRef(name=record), "client_cert_secret_ref": SecretRef(name=record)}
    refs = {name: ref for name, ref in recorded.items() if getattr(tls, name)}
    return database.model_copy(update={"tls": tls.model_copy(update=refs)})


def _is_elsewhere(instance: ServiceInstance, in_effect: Connection | None) -> bool:
    if in_effect is None:
        return False
    return database_identity(database_of(instance, in_effect)) != database_identity(instance.database)


def _served(instance: ServiceInstance, secrets: Secrets, live: Live) -> Connection | None:
    return connection_in_effect(instance, NAME, live) or _unrecorded(instance, secrets, live)


def _declared(instance: ServiceInstance, secrets: Secrets, account: Account | None) -> Connection | Unusable:
    ref = instance.database.secret_ref
    url = resolve_connection(instance, secrets.get(ref.name) if ref else None, account)
    if isinstance(url, SecretFault):
        return Unusable(_SOURCES["password"], "WaitingForDBCredentials", str(url))
    return _connection(instance.database, url.reveal(), secrets)


def _connection(database: Database, url: str, secrets: Secrets) -> Connection | Unusable:
    user, _, password = url.partition("://")[2].rpartition("@")[0].partition(":")
    values = {"connection": url.encode(), "username": unquote(user).encode(), "password": unquote(password).encode()}

    for file, (name, key) in tls_files(database).items():
        values[file] = secret_bytes(secrets.get(name) or {}, key)
        if not values[file]:
            message = f'Secret "{name}" does not exist or has no "{key}"'
            return Unusable(_SOURCES[file], "MissingCertificateRefs", message)

    return Connection({"database": database.to_wire()}, values, _SOURCES)


def _unrecorded(instance: ServiceInstance, secrets: Secrets, live: Live) -> Connection | None:
    """Recover the connection in effect from the pods' URL, if its record is lost or was never written."""
    secret = live.get((SECRET.kind, f"{instance.name}-{CONNECTION_SECRET}"))
    if secret is None or not controlled_by(secret, instance.owner.uid):
        return None
    if APPLIED not in annotations_of(secret):  # another operator's URL may have another form
        return None

    url = secret_bytes(secret, "connection").decode(errors="replace")
    database = _database_at(url, instance.database)
    found = _connection(database, url, secrets) if database else None
    return found if isinstance(found, Connection) else None


def _database_at(url: str, declared: Database) -> Database | None:
    """Return the settings behind a URL, unless it is damaged or names TLS files that are no longer declared."""
    try:
        parts = urlsplit(url)
        port = parts.port
    except ValueError:
        return None

    needed = {file for file in _SOURCES if f"/{file}" in parts.query}
    if port is None or not needed <= tls_files(declared).keys():
        return None

    settings = {
        "engine": "PostgreSQL" if parts.scheme.startswith("postgresql") else "MySQL",
        "host": parts.netloc.rpartition("@")[2].rpartition(":")[0].strip("[]"),  # `hostname` would change its case
        "tls": declared.tls if "ssl" in parts.query else None,
    }
    database = declared.model_copy(update=settings)
    return database if database.effective_port == port else database.model_copy(update={"port": port})
