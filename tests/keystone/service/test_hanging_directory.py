"""The request timeout protects a real Keystone from a directory that never responds."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path

import aiohttp
import pytest
from tests.e2e.federation.admin import administrator
from tests.keystone.service.given import keystone as declared
from tests.real.keystone import PASSWORD, keystone
from tests.real.login import login_body

from moorage.keystone.types.service import PROFILE
from moorage.openstack.workloads import uwsgi

DOMAIN_FILE = """\
[identity]
driver = ldap
[ldap]
url = ldaps://127.0.0.1:{port}
suffix = dc=hang
tls_cacertdir = /etc/ssl/certs
"""


@asynccontextmanager
async def hanging_directory() -> AsyncIterator[tuple[int, asyncio.Event]]:
    """Yield the port of a server that never responds, and an event that is set on the first connection."""
    came, gone = asyncio.Event(), asyncio.Event()

    async def hold(_reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        came.set()
        await gone.wait()
        writer.close()

    async with await asyncio.start_server(hold, "127.0.0.1", 0) as server:
        yield server.sockets[0].getsockname()[1], came
        gone.set()


@pytest.mark.e2e
async def test_request_timeout_frees_a_worker_from_a_hanging_directory(tmp_path: Path) -> None:
    """Without the timeout, one login would block the only worker for good."""
    async with hanging_directory() as (port, came):
        with keystone(tmp_path, longest=10) as real:
            async with administrator(real.url, PASSWORD) as admin:
                await admin.domain("hang")
            (real.domains / "keystone.hang.conf").write_text(DOMAIN_FILE.format(port=port))
            real.reload()
            request = login_body("anybody", "x", "hang")
            async with aiohttp.ClientSession() as session:
                while not came.is_set():  # a worker that is busy with its own start may end before it gets there
                    with pytest.raises(aiohttp.ClientError):
                        await session.post(f"{real.url}/auth/tokens", json=request)
            async with administrator(real.url, PASSWORD) as admin:
                assert (await admin.request("GET", "/auth/domains"))[0] == 200


@pytest.mark.parametrize(("harakiri", "seconds"), [(None, uwsgi.DEFAULT_HARAKIRI), (7, 7)])
def test_request_timeout_is_always_set(harakiri: int | None, seconds: int) -> None:
    spec = declared({"uwsgi": {"harakiri": harakiri}} if harakiri else {}).spec
    argv = uwsgi.command(PROFILE, spec.uwsgi, spec.pods)
    assert argv[argv.index("--harakiri") + 1] == str(seconds)
