"""LDAP requests and peak memory of `moorage init ldap` and `keystone explain-login`, with 10,000 users and 1,000.

Each run is a whole process against OpenLDAP, through a relay that counts its requests. All users but one are members of
one group, and that one is in a nested group. Keystone is simulated.
"""

import asyncio
import sys
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

from tests.keystone.clouds import open_cloud
from tests.keystone.external.stub_cloud import USER
from tests.keystone.login.harness import write_kubeconfig
from tests.real.directory import CORP, CORP_PASSWORD, CORP_READER, TLS, Directory, corp

from bench.cli.startup import cached_environment
from bench.harness.plan import Plan
from bench.harness.scaling import MEASURE
from bench.harness.table import Row

RSS_GOAL = 150
_LONG_LENGTH = 0x80


class Usage(NamedTuple):
    requests: int
    rss: float


@dataclass
class Relay:
    url: str = ""
    requests: int = 0


def measure(plan: Plan) -> list[Row]:
    few = plan.count(1000)
    asyncio.run(_run(10, plan.folder))  # writes bytecode
    small = asyncio.run(_run(few, plan.folder))
    large = asyncio.run(_run(10 * few, plan.folder))

    rows = []
    for command, usage in large.items():
        title = f"{command} with {10 * few} users"
        base = small[command]
        growth = usage.requests - base.requests
        rss = f"{usage.rss:.0f} MiB"
        rows += [
            Row(
                f"{title}, LDAP requests",
                str(usage.requests),
                f"{base.requests} ({few})",
                f"{growth} more",
                "0 more",
                not growth,
            ),
            Row(
                f"{title}, peak RSS", rss, f"{base.rss:.0f} MiB ({few})", rss, f"< {RSS_GOAL} MiB", usage.rss < RSS_GOAL
            ),
        ]
    return rows


async def _run(users: int, scratch: Path) -> dict[str, Usage]:
    folder = scratch / f"users-{users}"
    with corp(folder, users=users) as directory:
        _add_groups(directory, users)
        (folder / "password").write_text(CORP_PASSWORD)

        async with _relay(directory) as relay:
            init = ["init", "ldap", "--url", relay.url, "--allow-cleartext", "--out", str(folder / "out")]
            init += ["--bind-user", CORP_READER, "--password-file", str(folder / "password")]
            init += ["--group", "cloud", "--project", "demo", "--project-domain", "Default"]
            usage = {"init": await _usage(init, relay, scratch, expected="has its own entry: inner")}

            async with _backend(folder, relay) as kubeconfig:
                explain = ["keystone", "explain-login", USER, "--kubeconfig", str(kubeconfig)]
                usage["explain-login"] = await _usage(explain, relay, scratch, expected=f"found uid={USER}", status=1)
            return usage


@asynccontextmanager
async def _backend(folder: Path, relay: Relay) -> AsyncIterator[Path]:
    """Store a backend for the directory, and yield a kubeconfig. Its users have no role, so every step is checked."""
    async with open_cloud(folder / "api", is_external=True, domainConfig="API") as env:
        await env.secret("reader", username=CORP_READER, password=CORP_PASSWORD)
        env.cloud.bind_password = CORP_PASSWORD.replace("$", "$$")  # as oslo.config reads it

        groups = {"treeDN": CORP, "nameAttribute": "cn"}
        await env.attach("corp", "LDAP", url=relay.url, bindCredentialsSecretRef={"name": "reader"}, groups=groups)
        await env.settle()
        yield await write_kubeconfig(env, folder)


def _add_groups(directory: Directory, users: int) -> None:
    """Load the tree again with the groups."""
    people = [f"uid=u{number},ou=people,{CORP}" for number in range(users)]
    groups = {"inner": people[:1], "cloud": [f"cn=inner,{CORP}", *people[1:]]}

    tree = directory.folder / "tree.ldif"
    with tree.open("a") as file:
        for name, members in groups.items():
            file.write(f"\ndn: cn={name},{CORP}\nobjectClass: groupOfNames\ncn: {name}\n")
            file.writelines(f"member: {member}\n" for member in members)

    directory.stop()
    directory.load(tree, TLS.format(folder=directory.folder))
    directory.start()


async def _usage(words: Sequence[str], relay: Relay, scratch: Path, *, expected: str, status: int = 0) -> Usage:
    before = relay.requests
    process = await asyncio.create_subprocess_exec(
        *(sys.executable, "-c", MEASURE, "-m", "moorage.cli", *words),
        env=cached_environment(scratch),
        stdout=asyncio.subprocess.PIPE,
        stderr=asyncio.subprocess.PIPE,
    )
    output, errors = await process.communicate()

    assert process.returncode == status, (output, errors)
    assert expected in output.decode(), output
    return Usage(relay.requests - before, float(errors.split()[-1]))


@asynccontextmanager
async def _relay(directory: Directory) -> AsyncIterator[Relay]:
    relay = Relay()

    async def serve(client_reader: asyncio.StreamReader, client_writer: asyncio.StreamWriter) -> None:
        server_reader, server_writer = await asyncio.open_connection(directory.host, directory.port)
        responses = asyncio.create_task(_copy(server_reader, client_writer))
        with suppress(asyncio.IncompleteReadError, ConnectionError):
            while True:
                server_writer.write(await _message(client_reader))
                relay.requests += 1

        responses.cancel()
        server_writer.close()
        client_writer.close()

    async with await asyncio.start_server(serve, "127.0.0.1", 0) as server:
        relay.url = f"ldap://127.0.0.1:{server.sockets[0].getsockname()[1]}"
        yield relay


async def _message(reader: asyncio.StreamReader) -> bytes:
    """Read one BER element: a tag, a length in the short or the long form, and the content."""
    header = await reader.readexactly(2)
    length = header[1]
    if length >= _LONG_LENGTH:
        header += await reader.readexactly(length - _LONG_LENGTH)
        length = int.from_bytes(header[2:])
    return header + await reader.readexactly(length)


async def _copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    while data := await reader.read(65536):
        writer.write(data)
