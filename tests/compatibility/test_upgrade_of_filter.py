"""An API's filter and the delegation service can be upgraded from the previous release in either order."""

import subprocess
from contextlib import contextmanager
from time import monotonic
from types import SimpleNamespace

import aiohttp
import pytest
from tests.compatibility.checkouts import COMMAND, ROOT, check_out, python
from tests.compatibility.releases import PREVIOUS
from tests.delegation.bounds import SERVICE_BOUND
from tests.delegation.deadlines import keep_using, status
from tests.delegation.harness import Service, configure, spiffe_id
from tests.delegation.workloads import harness as workloads
from tests.real.delegation.cloud import SYSTEM, running_cloud
from tests.real.delegation.uwsgi_api import uwsgi_api
from tests.real.process import Command, running

pytestmark = pytest.mark.acceptance


@pytest.fixture(scope="module")
def cloud(tmp_path_factory):
    with running_cloud(tmp_path_factory.mktemp("keystone")) as running_keystone:
        yield running_keystone


@pytest.fixture(scope="module")
def earlier(tmp_path_factory):
    return check_out(PREVIOUS, tmp_path_factory.mktemp("release"))


@pytest.fixture
async def service(cloud, earlier, tmp_path):
    """A delegation service that the previous release has initialized. It runs only within `serving`."""
    directory = tmp_path / "service"
    sections = {"delegation": {"resolver_spiffe_ids": spiffe_id("glance")}, "workloads": workloads.CEILING}
    config = configure(directory, cloud.url, **sections)
    initialize(earlier, directory)

    connector = aiohttp.TCPConnector(force_close=True)  # no connection outlives a restart
    async with aiohttp.ClientSession(connector=connector) as session:
        yield Service(SimpleNamespace(config=config), cloud, directory, session)


def initialize(release, directory):
    subprocess.run(python(release, COMMAND, "delegation", "init", directory), capture_output=True, check=True)


@contextmanager
def serving(service, release):
    argv = python(release, COMMAND, "delegation", "serve", "--config", service.directory / "delegation.conf")
    port = service.ctx.config.interface_internal.tcp_address.port
    with running(Command("node", argv, service.directory), port=port):
        yield


@contextmanager
def api(service, release, **options):
    """Yield the URL of an API that has the filter of this release."""
    paste = {f"delegation_{name}": value for name, value in {"public_endpoint": service.public, **options}.items()}
    folder = service.directory.with_name("api")
    with uwsgi_api(folder, service.cloud.authtoken_options | paste, checkout=release) as [worker]:
        yield worker.url


async def tokens_of_each_kind(service, user):
    cluster = workloads.Issuer()
    await workloads.grant(service, user, cluster.grantee())
    exchanged = await service.exchange(user.token)

    return {
        "grant": (await service.redeem(await service.grant(user))).token,
        "workload": (await workloads.log_in(service, user.project_id, cluster)).headers["X-Subject-Token"],
        "exchanged": exchanged.token,
        "renewed": (await service.renew(exchanged.token)).token,
        "Keystone": user.token,
    }


async def assert_accepted(url, tokens, user):
    for kind, token in tokens.items():
        async with aiohttp.request("GET", url, headers={"X-Auth-Token": token}) as response:
            assert response.status == 200, kind
            seen = await response.json()

        assert (seen["X-User-Id"], seen["X-Project-Id"]) == (user.id, user.project_id), kind
        assert "member" in seen["X-Roles"].split(","), kind
        assert "identity" in seen["X-Service-Catalog"], kind


async def revoke_token(service, jti):
    """Revoke one token by an emergency rotation, which a second administrator must confirm."""
    staged = await service.admin("POST", "rotate-signing-key", {"emergency": True, "revoke_jtis": [jti]})
    confirmation = {"rotation_id": staged["signing_key"]["emergency"]["rotation_id"]}

    second = service.cloud.user()
    second.assign("admin", on="system")
    confirmed = await service.admin("POST", "confirm-rotate-signing-key", confirmation, token=second.login(SYSTEM))
    assert confirmed.status == 200


def resolver_options(service, option):
    dev = service.directory / "dev"
    tls = {"cafile": f"{dev}/ca.pem", "certfile": f"{dev}/glance.pem", "keyfile": f"{dev}/glance.key"}
    return {option: True, "endpoint": service.internal, **tls} if option == "resolve_grants" else {option: True}


async def test_the_older_filter_accepts_tokens_and_reads_the_revocation_list(service, cloud, earlier):
    user = cloud.user("member")

    with serving(service, ROOT), api(service, earlier) as url:
        await service.register()
        tokens = await tokens_of_each_kind(service, user)

        # The list then has an entry for a grant, and one for a token.
        assert (await service.delete(await service.grant(user), token=user.token)).status == 204
        revoked = await service.redeem(await service.grant(user))
        await revoke_token(service, revoked.claims["jti"])

        # Valid tokens come first, or the filter would refuse the revoked one when it requests the catalog.
        await assert_accepted(url, tokens, user)
        assert await status(url, revoked.token) == 401


@pytest.mark.parametrize("option", ["resolve_tokens", "resolve_grants"])
async def test_the_older_filter_still_resolves(service, cloud, earlier, option):
    user = cloud.user("member")

    with serving(service, ROOT), api(service, earlier, **resolver_options(service, option)) as url:
        await service.register()
        tokens = await tokens_of_each_kind(service, user)
        await assert_accepted(url, tokens, user)

        await assert_deletion_ends_access(service, url, user, tokens, within=SERVICE_BOUND)


async def test_the_filter_works_before_and_after_the_service_is_upgraded(service, cloud, earlier):
    user = cloud.user("member")

    with api(service, ROOT) as url:
        with serving(service, earlier):
            await service.register()
            tokens = await tokens_of_each_kind(service, user)
            await assert_accepted(url, tokens, user)

            await assert_deletion_ends_access(service, url, user, tokens, within=SERVICE_BOUND)

        with serving(service, ROOT):
            await assert_accepted(url, tokens, user)
            await assert_deletion_ends_access(service, url, user, tokens, within=SERVICE_BOUND)


async def assert_deletion_ends_access(service, url, user, valid_tokens, *, within):
    grant = await service.grant(user)
    token = (await service.redeem(grant)).token
    assert await status(url, token) == 200

    assert (await service.delete(grant, token=user.token)).status == 204
    await keep_using(url, revoked=[token], valid=valid_tokens.values(), until=monotonic() + within)

    assert await status(url, token) == 401
    await assert_accepted(url, valid_tokens, user)
