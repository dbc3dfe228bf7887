"""The large cloud's delegation service, beside a real Keystone of its own. Both keep their default limits.

At scale 1, there are 1,000 projects with a member each, 1,200 trusts and 10,000 grants. Each project has these ten:

    grantor       grantee
    robot         heat
    its member    aodh
    its member    heat, eight times

In every tenth project, one of the last is from `pipeline` to the workload `deploy`. In another tenth, it is from `leaver`.

Seeding takes seconds, so nothing is cached.
"""

import asyncio
import json
import shlex
import sqlite3
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from pathlib import Path
from typing import NamedTuple

from tests.real.delegation.cloud import Cloud, running_cloud
from tests.real.delegation.deployment import Deployment
from tests.real.glance import OpenStackClient
from tests.real.large.cost import Measured, measured
from tests.real.large.keystone_truth import id_of

from moorage.delegation.config import load_config
from moorage.delegation.context import open_context
from moorage.delegation.grants.models import ClientGrantee, Grant, Target
from moorage.delegation.grants.repository import new_grant_id
from moorage.delegation.store.base import Transaction
from moorage.delegation.workloads.models import WorkloadGrantee

WORKLOAD = "deploy"
ISSUER = "https://ci.example.test"
_CLIENTS = ("heat", "aodh")


class SeededGrant(NamedTuple):
    """The parties by name."""

    grantor: str
    grantee: str
    project: str


class LargeDelegation(Deployment):
    """`seeded` has the grants by ID. A test that deletes or creates some updates it."""

    def __init__(self, folder: Path, cloud: Cloud, client: OpenStackClient, scale: float) -> None:
        super().__init__(folder, cloud, client)
        self.projects = [f"project-{number}" for number in range(round(1000 * scale))]
        self.trust_ids = [id_of(f"trust-{number}") for number in range(round(1200 * scale))]
        self.seeded: dict[str, SeededGrant] = {}
        self.client_ids: dict[str, str] = {}
        self.variables["OS_CLOUD"] = "admin"

    def measure(self, command: str, status: int = 0) -> Measured:
        return measured(shlex.split(command), self.folder, {"HOME": str(self.folder), **self.variables}, status)

    def ids(self, **parties: str) -> list[str]:
        """The sorted IDs of the seeded grants with these parties."""
        return sorted(id for id, grant in self.seeded.items() if parties.items() <= grant._asdict().items())

    def stored(self, config: Path | None = None) -> list[str]:
        """The sorted IDs of the grants in the store's file."""
        path = load_config(config or self.config).storage.path
        with closing(sqlite3.connect(path)) as store:
            keys = (key.decode() for (key,) in store.execute("SELECT key FROM entries"))
            return sorted(key.partition("/")[2] for key in keys if key.startswith(("grant/", "workload-grant/")))

    def seed(self) -> None:
        self._seed_keystone()
        for name in _CLIENTS:
            create = f"client create {name} --service-grants --spiffe-id spiffe://dev.example/service/{name} -o json"
            self.client_ids[name] = json.loads(self.run(f"moorage delegation {create}"))["client_id"]

        # Grants are copies of one that the API has created.
        template_id = json.loads(self.run("moorage delegation grant create heat --os-cloud alice -o json"))["id"]
        with ThreadPoolExecutor(1) as executor:  # a test's own loop may be running here
            executor.submit(asyncio.run, self._seed_grants(template_id)).result()
        self.run(f"moorage delegation grant delete {template_id}")

    def _parties(self) -> Iterator[list[SeededGrant]]:
        """Yield rounds of one grant per project."""
        yield [SeededGrant("robot", "heat", project) for project in self.projects]

        others = {0: ("pipeline", WORKLOAD), 5: ("leaver", "heat")}
        yield [
            SeededGrant(*others.get(number % 10, (member_of(project), "heat")), project)
            for number, project in enumerate(self.projects)
        ]

        for grantee in ("aodh", *["heat"] * 7):
            yield [SeededGrant(member_of(project), grantee, project) for project in self.projects]

    def _seed_keystone(self) -> None:
        member = self.cloud.roles["member"]
        held = {(grant.grantor, grant.project) for grants in self._parties() for grant in grants}
        users = {user for user, _ in held}
        trusted = zip(self.trust_ids, self.projects * 2, strict=False)

        tables = {
            "project (id, name, extra, enabled, domain_id, parent_id)": [
                (id_of(name), name, "{}", 1, "default", "default") for name in self.projects
            ],
            "user (id, extra, enabled, domain_id)": [(id_of(name), "{}", 1, "default") for name in users],
            "local_user (user_id, domain_id, name)": [(id_of(name), "default", name) for name in users],
            "assignment (type, actor_id, target_id, role_id, inherited)": [
                ("UserProject", id_of(user), id_of(project), member, 0) for user, project in held
            ],
            "trust (id, trustor_user_id, trustee_user_id, project_id, impersonation, extra)": [
                (id, id_of(member_of(project)), id_of("robot"), id_of(project), 1, "{}") for id, project in trusted
            ],
            "trust_role (trust_id, role_id)": [(id, member) for id in self.trust_ids],
        }
        with closing(sqlite3.connect(self.cloud.server.folder / "state/keystone.db")) as database, database:
            for table, rows in tables.items():
                database.executemany(f"INSERT INTO {table} VALUES ({', '.join('?' * len(rows[0]))})", rows)

    async def _seed_grants(self, template_id: str) -> None:
        async with open_context(load_config(self.config)) as ctx:
            template = await ctx.grants.get(template_id)

            async def store(parties: SeededGrant) -> None:
                grant = self._copy(template, parties)
                transaction = Transaction()
                await ctx.grants.replace(transaction, None, grant)
                assert await ctx.store.commit(transaction)
                self.seeded[grant.id] = parties

            for grants in self._parties():
                await asyncio.gather(*map(store, grants))

    def _copy(self, template: Grant, parties: SeededGrant) -> Grant:
        if parties.grantee == WORKLOAD:
            grantee = WorkloadGrantee(name=WORKLOAD, issuer=ISSUER, subject=parties.project, claims={}, keys=())
        else:
            grantee = ClientGrantee(client_id=self.client_ids[parties.grantee], client_domain_id="default")

        changes = {
            "id": new_grant_id(for_workload=parties.grantee == WORKLOAD),
            "grantor_user_id": id_of(parties.grantor),
            "grantor_name": parties.grantor,
            "grantee": grantee,
            "target": Target(project_id=id_of(parties.project)),
            "project_name": parties.project,
        }
        return template.model_copy(update=changes)


def member_of(project: str) -> str:
    return f"member-of-{project}"


@contextmanager
def large_delegation(folder: Path, scale: float) -> Iterator[LargeDelegation]:
    with running_cloud(folder / "keystone") as cloud:
        deployment = LargeDelegation(folder, cloud, OpenStackClient.install(folder), scale)
        try:
            deployment.deploy_delegation()
            deployment.seed()
            yield deployment
        finally:
            deployment.stop_delegation()
