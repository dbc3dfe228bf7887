"""Users of a real Keystone with one worker log in while a harmful LDAP change is tried."""

import asyncio
from contextlib import asynccontextmanager
from types import SimpleNamespace

import pytest
from tests.delegation.releases.hosts import RELEASES
from tests.keystone.backend.probe_targets import silent_server
from tests.keystone.external.harness import harness
from tests.real.delegation.cloud import Cloud
from tests.real.directory import CORP, CORP_PASSWORD, CORP_READER, corp
from tests.real.keystone import PASSWORD, keystone
from tests.real.login import password_login

from moorage.core.edits import FORCE_ROLLOUT
from moorage.core.health import health_of

pytestmark = pytest.mark.acceptance

CONF = "[identity]\ndomain_configurations_from_database = true\ncaching = false\n"
CA_FILE = "/etc/keystone/ldap-ca.pem"
FATAL_ATTRIBUTE = "fatalAttribute"
"""The relay drops a connection that requests this attribute. Keystone requests it, and the probe does not."""
GROUPS = "\n".join(
    f"dn: cn={name},ou=empty,{CORP}\nobjectClass: groupOfNames\ncn: {name}\nou: {name}\n"
    + "".join(f"member: uid={user},ou=people,{CORP}\n" for user in members)
    for name, members in {"employees": ("u27", "u28", "u29"), "admins": ("u28", "u29")}.items()
)
"""No member is among the directory's first entries."""


@pytest.fixture(scope="module", params=[30, 25])
def site(request, tmp_path_factory):
    folder = tmp_path_factory.mktemp("trial")
    packages = RELEASES[0].keystone_packages() if request.param == 25 else None
    with (
        corp(folder / "ldap", users=30, more_ldif=GROUPS) as directory,
        keystone(folder / "keystone", conf=CONF, packages=packages) as server,
    ):
        (server.folder / "etc/ldap-ca.pem").write_bytes(directory.authority.pem)
        yield SimpleNamespace(url=server.url, cloud=Cloud(server), directory=directory, release=request.param)


@pytest.fixture
async def env(site, tmp_path, monkeypatch):
    monkeypatch.setattr("moorage.runtime.probes.WAIT_SECONDS", 30)
    async with harness(tmp_path, site.url) as running:
        await running.secret("admin", password=PASSWORD)
        await running.secret("bind", password=CORP_PASSWORD)
        await running.secret("ca", **{"ca.crt": site.directory.authority.pem.decode()})
        await running.add_keystone(domainConfig="API", ldapCAFile=CA_FILE)
        yield running


@asynccontextmanager
async def relay(directory):
    """Yield a URL of the directory at which one search kills its connection, as a referral of Samba does."""
    writers = []

    async def copy(reader, writer):
        writers.append(writer)
        while (data := await reader.read(65536)) and FATAL_ATTRIBUTE.encode() not in data:
            writer.write(data)
        writer.close()

    async def serve(reader, writer):
        upstream_reader, upstream_writer = await asyncio.open_connection(directory.host, directory.port)
        await asyncio.gather(copy(reader, upstream_writer), copy(upstream_reader, writer), return_exceptions=True)

    async with await asyncio.start_server(serve, "127.0.0.1", 0) as server:
        try:
            yield f"ldap://127.0.0.1:{server.sockets[0].getsockname()[1]}"
        finally:
            for writer in writers:
                writer.close()


def log_in(site, domain, name="u0"):
    return password_login(site.url, name, f"{name}-password", domain, timeout=20).status_code


async def logins_while_converging(env, site, *domains):
    """Return the statuses of logins during the reconciles, and of one more round afterwards."""
    converging = asyncio.create_task(env.converge())
    statuses = set()
    is_done = False
    while not is_done:
        is_done = converging.done()
        statuses |= {await asyncio.to_thread(log_in, site, domain) for domain in domains}
    await converging
    return statuses


def add_unmanaged_domain(site, url):
    ldap = {
        "url": url,
        "user": CORP_READER,
        "password": CORP_PASSWORD.replace("$", "$$"),
        "user_tree_dn": f"ou=people,{CORP}",
        "user_name_attribute": "uid",
        "page_size": 100,
    }
    domain = site.cloud.create("domain", name="unmanaged")
    site.cloud.call("PUT", f"/domains/{domain}/config", {"config": {"identity": {"driver": "ldap"}, "ldap": ldap}})


async def test_failed_trial_breaks_no_login(env, site):
    async with relay(site.directory) as url:
        add_unmanaged_domain(site, url)
        await env.add_ldap(ldap={"url": url}, extraOptions={"page_size": "100"})
        await env.converge()
        assert await env.reason("Ready") == "AllReady"

        await env.edit(extraOptions={"user_description_attribute": FATAL_ATTRIBUTE})
        assert await logins_while_converging(env, site, "corp", "unmanaged") == {201}
        assert await env.reason("ConfigProjected") == "ChangeHeldBack"

        await env.edit(extraOptions={"user_description_attribute": "title"})
        await env.converge()
        assert await env.reason("Ready") == "AllReady"


async def test_silent_server_blocks_no_worker(env, site):
    url = site.directory.tls_url
    await env.add_ldap("secure", ldap={"url": url, "tls": {"caBundleSecretRef": {"name": "ca"}}})
    await env.converge()
    assert await env.reason("Ready", "secure") == "AllReady"

    with silent_server() as silent:
        await env.edit("secure", ldap={"url": f"{silent},{url}"})
        assert await logins_while_converging(env, site, "secure") == {201}

    assert await env.reason("ConfigProjected", "secure") == "ChangeHeldBack"
    assert silent in (await env.condition("DirectoryReachable", "secure"))["message"]


async def test_enabled_as_text_is_rejected(env, site):
    """hasSubordinates is a Boolean that is FALSE for every user, so none may log in."""
    flag = {"user_enabled_attribute": "hasSubordinates"}
    await env.add_ldap("flagged", ldap={"url": site.directory.url}, extraOptions=flag)
    await env.converge()

    message = (await env.condition("ConfigProjected", "flagged"))["message"]
    assert ("OSSA-2026-007" in message) == (site.release == 25), message
    assert log_in(site, "flagged") == 401


async def test_only_an_edit_that_leaves_nobody_is_held(env, site):
    async def hold_after(**spec):
        await env.edit("staff", **spec)
        await env.converge()
        return (await env.get("staff"))["status"].get("heldChange", {}).get("message")

    await env.add_ldap(
        "staff",
        ldap={"url": site.directory.url, "groups": {"treeDN": f"ou=empty,{CORP}"}},
        extraOptions={"user_enabled_emulation": "true", "user_enabled_emulation_dn": f"cn=employees,ou=empty,{CORP}"},
        groups=[{"name": "admins", "roleAssignments": [{"role": "member", "domain": True}]}],
    )
    await env.converge()
    assert health_of(await env.get("staff")).verdict == "Working"

    assert await hold_after(ldap={"users": {"filter": "(!(uid=u28))"}}) is None
    assert (log_in(site, "staff", "u28"), log_in(site, "staff", "u29")) == (401, 201)

    assert "no enabled member" in await hold_after(extraOptions={"group_members_are_ids": "true"})

    typo = {"group_members_are_ids": None, "user_enabled_emulation_dn": f"cn=employes,ou=empty,{CORP}"}
    assert "no enabled user" in await hold_after(extraOptions=typo)
    assert log_in(site, "staff", "u29") == 201

    await env.follow_advice(FORCE_ROLLOUT, "staff")
    assert log_in(site, "staff", "u29") == 401
    assert health_of(await env.get("staff")).is_failing
