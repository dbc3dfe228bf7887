"""Connect a service's pods to its database server or its embedded SQLite volume."""

from typing import Final
from urllib.parse import quote, urlencode

from moorage.core.meta import JsonObject
from moorage.core.secret import SecretText
from moorage.core.secret_data import SecretFault, secret_text
from moorage.core.urls import host_port
from moorage.openstack.kinds import PVC
from moorage.openstack.profile import ServiceInstance
from moorage.openstack.types import Database

from .sql_account import Account, choose_account, has_static_account
from .tls import tls_parameters

_SCRIPT: Final = """\
import os, sys, time
from urllib.parse import unquote, urlsplit

url = urlsplit(os.environ["OS_DATABASE__CONNECTION"])
who = {"host": url.hostname, "port": url.port, "user": unquote(url.username), "password": unquote(url.password),
       "database": url.path[1:], "connect_timeout": 5}

def log_in():
    if url.scheme.startswith("postgresql"):
        import psycopg2 as driver
    else:
        import pymysql as driver
    driver.connect(**who).close()

def answered(error):
    return "FATAL" in str(error) if url.scheme.startswith("postgresql") else error.args[:1] != (2003,)

for attempt in range(20):
    try:
        log_in()
        sys.exit()
    except Exception as error:
        said = " ".join(str(error.args[-1] if error.args else error).split())
        if answered(error):
            break
    time.sleep(1)
sys.exit(f"database {url.hostname}:{url.port}: {said}")
"""
CHECK_COMMAND: Final = ("python3", "-c", _SCRIPT)
"""The init container's login check. It fails at once if refused, and retries an unreachable server 20 times.

Health endpoints need no database, so pods with a wrong password would otherwise become ready and replace working ones.
Management commands would wait forever for a dead server.
"""
_TLS_SCRIPT: Final = """\
import os, sys, time
import sqlalchemy

url = sqlalchemy.make_url(os.environ["OS_DATABASE__CONNECTION"])
engine = sqlalchemy.create_engine(url, connect_args={"connect_timeout": 5})
for attempt in range(20):
    try:
        with engine.connect() as connection:
            # Before version 1.2, PyMySQL falls back to plain text silently.
            if "ssl_check_hostname" in url.query and not connection.exec_driver_sql("SHOW STATUS LIKE 'Ssl_cipher'").one()[1]:
                sys.exit(f"database {url.host}:{url.port}: the server does not offer TLS")
        sys.exit()
    except Exception as error:
        cause = getattr(error, "orig", error)
        message = " ".join(str(cause.args[-1] if cause.args else cause).split())
    if any(word in message for word in ("SSL", "certificate", "denied", "FATAL")):
        break
    time.sleep(1)
sys.exit(f"database {url.host}:{url.port}: {message}")
"""  # noqa: E501 (a change would restart pods)
TLS_CHECK_COMMAND: Final = ("python3", "-c", _TLS_SCRIPT)
"""The same check with TLS.

It connects through SQLAlchemy, which interprets the URL's parameters as the service does.
"""
CONNECTION_SECRET: Final = "db-connection"  # noqa: S105 - a name suffix


def connection_url(instance: ServiceInstance, user: str = "", password: str = "") -> str:
    """Build the SQLAlchemy URL, which contains the password."""
    database = instance.database
    if database.embedded is not None:
        return f"sqlite:///{instance.profile.state_dir}/{instance.profile.name}.sqlite"
    driver = "postgresql+psycopg2" if database.engine == "PostgreSQL" else "mysql+pymysql"
    query = urlencode(
        {**({} if database.engine == "PostgreSQL" else {"charset": "utf8"}), **tls_parameters(instance)}, safe="/"
    )
    address = host_port(database.host or "", database.effective_port)
    login = f"{quote(user, safe='')}:{quote(password, safe='')}"
    return f"{driver}://{login}@{address}/{database.database}{query and '?'}{query}"


def database_name(database: Database) -> str:
    """Describe the database in messages."""
    if database.embedded is not None:
        return "the SQLite file on its volume"
    return f"{database.engine} at {host_port(database.host or '', database.effective_port)}"


def database_identity(database: Database) -> list[object]:
    """Identify the database in Job inputs, since a different one may be empty."""
    return [database.engine, database.host, database.effective_port, database.database, database.embedded is not None]


def volume_claim(instance: ServiceInstance, live: JsonObject | None = None) -> JsonObject:
    """Build the claim of an embedded database. A `live` one keeps its storage class, which is immutable."""
    embedded = instance.database.embedded
    assert embedded is not None
    spec: JsonObject = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": embedded.storage_size}}}
    storage_class = (live or {}).get("spec", {}).get("storageClassName", embedded.storage_class_name)
    if storage_class is not None:
        spec["storageClassName"] = storage_class
    return {**instance.child(PVC, "data"), "spec": spec}


def connection_secret(instance: ServiceInstance, url: str, suffix: str = CONNECTION_SECRET) -> JsonObject:
    return instance.secret(suffix, {"connection": url})


def connection_env(instance: ServiceInstance, suffix: str = CONNECTION_SECRET) -> JsonObject:
    ref = {"name": f"{instance.name}-{suffix}", "key": "connection"}
    return {"name": "OS_DATABASE__CONNECTION", "valueFrom": {"secretKeyRef": ref}}


def resolve_connection(
    instance: ServiceInstance, credentials: JsonObject | None, account: Account | None = None
) -> SecretText | SecretFault:
    """Build the database URL from the Secret that `database.secretRef` names.

    A static `clusterRef` logs in as `account`, which defaults to that of a new service.
    """
    ref = instance.database.secret_ref
    if ref is None:
        return SecretText(connection_url(instance))

    if has_static_account(instance.database):
        account = account or choose_account(instance, credentials)
        if account.fault is not None:
            return account.fault
        assert account.password is not None
        return SecretText(connection_url(instance, account.name, account.password.reveal()))

    try:
        user = secret_text(credentials, ref.name, "username")
        password = secret_text(credentials, ref.name, "password")
    except SecretFault as fault:
        return fault
    return SecretText(connection_url(instance, user, password))
