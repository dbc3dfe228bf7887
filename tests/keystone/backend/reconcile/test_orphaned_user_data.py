"""Verify on Keystone 30 which data of LDAP users survives the deletion of their domain.

Like the operator, the tests remove the configuration first and the domain last.
"""

import asyncio
import contextlib
import sqlite3
import subprocess
from collections.abc import AsyncIterator
from dataclasses import dataclass
from pathlib import Path

import aiohttp
import pytest
from tests.e2e.federation.admin import Admin, administrator
from tests.real.directory import Directory, slapd
from tests.real.keystone import PASSWORD, Keystone, keystone, manage
from tests.real.login import login_body

ROOT = Path(__file__).parents[4]
pytestmark = [pytest.mark.acceptance, pytest.mark.e2e, pytest.mark.case("C20")]

DOMAIN_FILE = """\
[identity]
driver = ldap
[ldap]
url = {url}
user = cn=reader,dc=planetexpress,dc=com
password = good-news-everyone
user_tree_dn = ou=people,dc=planetexpress,dc=com
user_objectclass = inetOrgPerson
user_id_attribute = uid
user_name_attribute = uid
group_tree_dn = ou=groups,dc=planetexpress,dc=com
"""


USER_ID_COLUMNS = {"id_mapping": "public_id", "nonlocal_user": "user_id", "assignment": "actor_id"}
"""The tables that refer to directory users, and their user ID columns."""


@dataclass
class Harness:
    """A Keystone and a directory that can be attached as the domain `planetexpress`."""

    real: Keystone
    directory: Directory
    admin: Admin
    domain: str = ""

    async def attach(self) -> None:
        self.domain = await self.admin.domain("planetexpress")
        self._file.write_text(DOMAIN_FILE.format(url=self.directory.url))
        self.real.reload()

    def detach(self) -> None:
        self._file.unlink()
        self.real.reload()

    @property
    def _file(self) -> Path:
        return self.real.domains / "keystone.planetexpress.conf"

    async def users(self) -> dict[str, str]:
        """Name -> id."""
        found = (await self.admin.call("GET", f"/users?domain_id={self.domain}"))["users"]
        return {user["name"]: user["id"] for user in found}

    async def assign(self, user: str) -> None:
        """Give the user a role on a project of another domain."""
        project = (await self.admin.call("GET", "/projects?name=admin"))["projects"][0]["id"]
        role = (await self.admin.call("GET", "/roles?name=reader"))["roles"][0]["id"]
        await self.admin.call("PUT", f"/projects/{project}/users/{user}/roles/{role}")

    async def log_in(self, name: str) -> int:
        request = login_body(name, name, "planetexpress")
        async with (
            aiohttp.ClientSession() as session,
            session.post(f"{self.admin.url}/auth/tokens", json=request) as answer,
        ):
            return answer.status

    async def delete_domain(self) -> None:
        """Delete the domain as the deletion policy Delete does."""
        await self.admin.call("PATCH", f"/domains/{self.domain}", {"domain": {"enabled": False}})
        await self.admin.call("DELETE", f"/domains/{self.domain}")

    async def purge(self) -> int:
        """Exit code of the command that the guide names."""
        words = manage(self.real, "mapping_purge", "--domain-name", "planetexpress")
        return (await asyncio.to_thread(subprocess.run, words, capture_output=True)).returncode

    def stored_ids(self) -> dict[str, set[str]]:
        """The user IDs in each table."""
        with contextlib.closing(sqlite3.connect(self.real.folder / "state" / "keystone.db")) as database:
            rows = {
                table: database.execute(f"SELECT {column} FROM {table}") for table, column in USER_ID_COLUMNS.items()
            }
            return {table: {str(row[0]) for row in found} for table, found in rows.items()}


@pytest.fixture
async def harness(tmp_path: Path) -> AsyncIterator[Harness]:
    """A Keystone with the directory attached."""
    with slapd(tmp_path / "slapd") as directory, keystone(tmp_path / "keystone") as real:
        async with administrator(real.url, PASSWORD) as admin:
            env = Harness(real, directory, admin)
            await env.attach()
            yield env


async def test_user_data_outlives_the_domain_but_is_never_reused(harness: Harness) -> None:
    """A later domain of the same name gives its users other IDs, so they inherit no roles."""
    user_ids = await harness.users()
    await harness.assign(user_ids["fry"])
    assert await harness.log_in("fry") == 201
    harness.detach()
    await harness.delete_domain()
    left = harness.stored_ids()
    assert left["id_mapping"] == set(user_ids.values())
    assert left["nonlocal_user"] == {user_ids["fry"]}
    assert user_ids["fry"] in left["assignment"]
    assert await harness.purge() != 0
    await harness.attach()
    new_ids = await harness.users()
    assert not set(new_ids.values()) & set(user_ids.values())
    assert new_ids["fry"] not in harness.stored_ids()["assignment"]


async def test_purged_ids_of_a_retained_domain_are_regenerated_unchanged(harness: Harness) -> None:
    """IDs are derived from the domain's ID and the user's name in the directory."""
    user_ids = await harness.users()
    assert await harness.purge() == 0
    assert not harness.stored_ids()["id_mapping"]
    assert await harness.users() == user_ids


@pytest.mark.parametrize("sentence", ["keystone-manage mapping_purge --domain-name", "role assignments on projects of"])
def test_guide_describes_the_orphaned_data(sentence: str) -> None:
    assert sentence in (ROOT / "docs/reference/ldap.md").read_text()
