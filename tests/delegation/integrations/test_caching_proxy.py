"""The filter with default options, behind Apache's mod_cache."""

import os
from asyncio import to_thread
from contextlib import contextmanager

import pytest
from tests.delegation.bounds import KEYSTONE_BOUND, NEW_KEY_BOUND, SERVICE_BOUND
from tests.delegation.integrations.wsgi import default_filter
from tests.real.apache import HTTPD
from tests.real.delegation.cloud import SYSTEM
from tests.real.ports import free_port
from tests.real.process import Command, running
from tests.real.unprivileged import program

pytestmark = pytest.mark.e2e
MODULES = ("mpm_event", "authz_core", "proxy", "proxy_http", "cache", "cache_socache", "socache_shmcb")
CONF = """\
ServerName localhost
Listen 127.0.0.1:{port}
User nobody
Group nogroup
PidFile httpd.pid
DefaultRuntimeDir .
ErrorLog /dev/stderr
ProxyPass / {target}/
CacheSocache shmcb
CacheEnable socache /
CacheHeader On
# Like nginx and Varnish by default, ignore a request's no-cache.
CacheIgnoreCacheControl On
"""


@contextmanager
def caching_proxy(folder, target):
    port = free_port()
    modules = "".join(f"LoadModule {name}_module /usr/lib/apache2/modules/mod_{name}.so\n" for name in MODULES)
    (folder / "httpd.conf").write_text(modules + CONF.format(port=port, target=target))

    argv = [str(program(HTTPD, "apache2-bin")), "-d", str(folder), "-f", "httpd.conf", "-X"]
    with running(Command("apache", argv, folder, {"PATH": os.defpath}), port=port):
        yield f"http://127.0.0.1:{port}"


async def rotate_in_emergency(service, cloud):
    second = cloud.user()
    second.assign("admin", on="system")

    staged = (await service.admin("POST", "rotate-signing-key", {"emergency": True}))["signing_key"]["emergency"]
    confirmation = {"rotation_id": staged["rotation_id"]}
    assert (
        await service.admin("POST", "confirm-rotate-signing-key", confirmation, token=second.login(SYSTEM))
    ).status == 200


async def test_revocations_and_new_keys_pass_a_cache(service, cloud, filter_clock, tmp_path):
    user = cloud.user("member")
    deleted, kept = [await service.grant(user) for _ in range(2)]
    revoked, old = [(await service.redeem(grant)).token for grant in (deleted, kept)]

    with caching_proxy(tmp_path, service.public) as url:
        call = default_filter(service.public, url)

        async def statuses(*tokens):
            return [(await to_thread(call, token)).status_code for token in tokens]

        for expected in ("MISS", "HIT"):
            async with service.session.get(f"{url}/v4/oauth2/default/jwks") as response:
                await response.read()
                assert response.headers["X-Cache"].startswith(expected)
        assert await statuses(revoked, old) == [200, 200]

        await service.delete(deleted, token=user.token)
        filter_clock.advance(SERVICE_BOUND)
        assert await statuses(revoked, old) == [401, 200]

        await rotate_in_emergency(service, cloud)
        new = (await service.redeem(kept)).token
        filter_clock.advance(NEW_KEY_BOUND)
        assert await statuses(new, old) == [200, 401]

        cloud.update("user", user.id, enabled=False)
        filter_clock.advance(KEYSTONE_BOUND)
        assert await statuses(new) == [401]
