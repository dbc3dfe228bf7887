"""A stand-in for the Database, User and Grant controllers of mariadb-operator, which runs real SQL.

It follows that operator's documented behaviour:

- An object is applied when it is new, when its spec or annotations change, and again after a failure.
- A User gets the exact bytes of its password, even if the account exists. It follows a change of the Secret only if
  the Secret has the label `k8s.mariadb.com/watch`.
- Deleting an object drops what it stands for, unless its `cleanupPolicy` is `Skip`.

It runs no server and writes no status of a MariaDB, so a test provides both. The CRDs replace the operator's webhook,
and `resync` replaces its periodic reconcile.
"""

import asyncio
import base64
import subprocess
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path

from tests.keystone.service import optional_apis as apis

from moorage.core.meta import JsonObject, ResourceType, is_terminating, key_of
from moorage.kube.client import Client
from moorage.kube.config import Connection, load_kubeconfig
from moorage.kube.errors import Conflict, ConnectionFailed, NotFound
from moorage.kube.resources import SECRETS
from moorage.openstack.external.kinds import DATABASE, GRANT, MARIADB, USER

RunSql = Callable[[str, str], object]
"""Runs statements as root on the MariaDB of a given name. Raises CalledProcessError if they fail."""

KINDS = (MARIADB, DATABASE, USER, GRANT)
_FINALIZER = "k8s.mariadb.com/finalizer"
_WATCH_LABEL = "k8s.mariadb.com/watch"
_POLL_INTERVAL = 0.5


def crds() -> list[JsonObject]:
    """Return the manifests of the CRDs, for kubectl."""
    return [apis.crd(kind) for kind in KINDS]


async def install(client: Client) -> None:
    """Create the CRDs, and wait until they are served."""
    await apis.install(client, KINDS)


@dataclass
class SqlControllers:
    """The three controllers, for a test that decides when they run."""

    client: Client
    run_sql: RunSql
    _applied: dict[str, tuple[object, str]] = field(default_factory=dict, repr=False)
    """The spec, the annotations and the password that were last applied, by UID."""

    async def reconcile(self) -> bool:
        """Reconcile every object once. Return whether one was applied or finalized."""
        progressed = False
        for kind in (DATABASE, USER, GRANT):
            for item in (await self.client.list(kind)).items:
                step = self._finalize if is_terminating(item) else self._apply
                with suppress(Conflict, NotFound):  # the object changed after it was listed
                    progressed |= await step(kind, item)
        return progressed

    async def resync(self) -> None:
        """Apply every object again, as the operator does after a restart and about every ten hours."""
        self._applied.clear()
        await self.reconcile()

    async def _apply(self, kind: ResourceType, item: JsonObject) -> bool:
        metadata = item["metadata"]
        try:
            password, is_watched = await self._password(item) if kind == USER else ("", False)
        except NotFound, KeyError:
            await self._report(kind, item, "the password's Secret or key does not exist")
            return False

        declared = item["spec"], metadata.get("annotations")
        applied, applied_password = self._applied.get(metadata["uid"], (None, ""))
        if applied == declared and (applied_password == password or not is_watched):
            return False

        error = await self._run(item, _creation(kind, item, password))
        if not error:
            await self._set_finalizers(kind, item, {*metadata.get("finalizers", ()), _FINALIZER})
            self._applied[metadata["uid"]] = declared, password

        await self._report(kind, item, error)
        return not error

    async def _finalize(self, kind: ResourceType, item: JsonObject) -> bool:
        finalizers = set(item["metadata"].get("finalizers", ()))
        if _FINALIZER not in finalizers:
            return False

        if item["spec"].get("cleanupPolicy") != "Skip" and await self._run(item, _removal(kind, item)):
            return False

        await self._set_finalizers(kind, item, finalizers - {_FINALIZER})
        return True

    async def _password(self, user: JsonObject) -> tuple[str, bool]:
        """Read the password of a User, and whether its Secret is watched."""
        reference = user["spec"]["passwordSecretKeyRef"]
        secret = await self.client.get(SECRETS, key_of(user)._replace(name=reference["name"]))

        password = base64.b64decode(secret["data"][reference["key"]]).decode()
        return password, _WATCH_LABEL in secret["metadata"].get("labels", {})

    async def _run(self, item: JsonObject, statements: str) -> str:
        """Run statements on an object's server. Return the error without the statement, which may hold a password."""
        try:
            await asyncio.to_thread(self.run_sql, item["spec"]["mariaDbRef"]["name"], statements)
        except subprocess.CalledProcessError as error:
            lines = (error.stderr or "").splitlines()
            return next((line for line in lines if line.startswith("ERROR")), "the statement failed")
        return ""

    async def _set_finalizers(self, kind: ResourceType, item: JsonObject, finalizers: set[str]) -> None:
        metadata = {"finalizers": sorted(finalizers), "resourceVersion": item["metadata"]["resourceVersion"]}
        await self.client.patch(kind, key_of(item), {"metadata": metadata})

    async def _report(self, kind: ResourceType, item: JsonObject, error: str) -> None:
        ready = apis.condition("Ready", str(not error), error or "Created")
        await apis.report(self.client, kind, key_of(item), ready)


@contextmanager
def mariadb_operator(server: Path | Client, run_sql: RunSql) -> Iterator[None]:
    """Run the controllers in a thread, against a kubeconfig's or a client's API server. The CRDs may come later."""
    connection = server.connection if isinstance(server, Client) else load_kubeconfig(server)
    loop = asyncio.new_event_loop()
    task = loop.create_task(_reconcile_forever(connection, run_sql))

    with ThreadPoolExecutor(1, "mariadb-operator") as thread:
        running = thread.submit(loop.run_until_complete, asyncio.wait([task]))
        try:
            yield
        finally:
            loop.call_soon_threadsafe(task.cancel)
            running.result()
            thread.submit(loop.run_until_complete, loop.shutdown_default_executor()).result()
            loop.close()

            if not task.cancelled():
                task.result()  # raises the error that stopped the controllers


async def _reconcile_forever(connection: Connection, run_sql: RunSql) -> None:
    async with Client(connection, field_manager="mariadb-operator") as client:
        controllers = SqlControllers(client, run_sql)
        while True:
            with suppress(NotFound, ConnectionFailed):  # the CRDs or the API server are not there yet
                await controllers.reconcile()
            await asyncio.sleep(_POLL_INTERVAL)


def _creation(kind: ResourceType, item: JsonObject, password: str) -> str:
    spec = item["spec"]
    if kind == DATABASE:
        character_set, collation = spec.get("characterSet", "utf8"), spec.get("collate", "utf8_general_ci")
        return f"CREATE DATABASE IF NOT EXISTS `{_sql_name(item)}` CHARACTER SET {character_set} COLLATE {collation}"

    if kind == USER:
        limit = spec.get("maxUserConnections", 10)
        account = f"{_account(item)} IDENTIFIED BY '{password}' WITH MAX_USER_CONNECTIONS {limit}"
        return f"CREATE USER IF NOT EXISTS {account}; ALTER USER {account}"

    return f"GRANT {_privileges(item)} TO {_account(item)}"


def _removal(kind: ResourceType, item: JsonObject) -> str:
    if kind == DATABASE:
        return f"DROP DATABASE IF EXISTS `{_sql_name(item)}`"

    if kind == USER:
        return f"DROP USER IF EXISTS {_account(item)}"

    # A Grant can outlive its account, and MariaDB refuses to revoke what was not granted.
    is_granted = f"EXISTS (SELECT 1 FROM mysql.db WHERE User = '{item['spec']['username']}')"
    revoke = f"REVOKE {_privileges(item)} FROM {_account(item)}"
    return f'SET @statement = IF({is_granted}, "{revoke}", "DO 0"); EXECUTE IMMEDIATE @statement'


def _sql_name(item: JsonObject) -> str:
    return item["spec"].get("name") or item["metadata"]["name"]


def _account(item: JsonObject) -> str:
    """The account of a User or a Grant."""
    name = item["spec"].get("username") or _sql_name(item)
    return f"'{name}'@'{item['spec'].get('host') or '%'}'"


def _privileges(grant: JsonObject) -> str:
    spec = grant["spec"]
    database, table = (spec.get(part, "*") for part in ("database", "table"))
    scope = ".".join(name if name == "*" else f"`{name}`" for name in (database, table))
    return f"{', '.join(spec['privileges'])} ON {scope}"
