"""`make contract`, run against the fake over HTTP."""

import asyncio
import os
from pathlib import Path

import pytest
from tests.fakes.pocketid import LAST_2X, LATEST, Fake, serving

pytestmark = pytest.mark.e2e


async def make_contract(fake, **variables):
    async with serving(fake) as url:
        inherited = {name: value for name, value in os.environ.items() if not name.startswith(("POCKETID_", "MAKE"))}
        process = await asyncio.create_subprocess_exec(
            *("make", "contract"),
            cwd=Path(__file__).parents[3],
            env={**inherited, "POCKETID_URL": url, **variables},
            stdout=asyncio.subprocess.PIPE,
            stderr=asyncio.subprocess.STDOUT,
        )
        output = (await process.communicate())[0].decode()
    assert fake.api_key not in output
    return process.returncode, output, {entry.method for entry in fake.journal}


@pytest.mark.parametrize(("version", "more_methods"), [(LAST_2X, set()), (LATEST, {"PATCH"})])
async def test_empty_server_passes_and_is_left_empty(tmp_path, version, more_methods):
    fake = Fake(version)
    (tmp_path / "key").write_text(f"{fake.api_key}\n")
    code, output, methods = await make_contract(fake, POCKETID_API_KEY_FILE=str(tmp_path / "key"))
    assert code == 0, output
    assert methods == {"GET", "POST", "PUT", "DELETE"} | more_methods
    assert not fake.store.clients
    assert not fake.store.groups
    assert not fake.store.apis


async def test_server_with_data_is_refused_before_any_write():
    fake = Fake()
    fake.place_cimd_client("https://app.example/client.json", "app", [])
    code, output, methods = await make_contract(fake, POCKETID_API_KEY=fake.api_key)
    assert (code, methods) == (2, {"GET"})
    assert "the server has clients" in output


async def test_missing_key_is_refused():
    code, output, methods = await make_contract(Fake())
    assert (code, methods) == (2, set())
    assert "POCKETID_API_KEY_FILE" in output
