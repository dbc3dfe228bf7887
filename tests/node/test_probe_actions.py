"""Single attempts of an HTTPS probe."""

import asyncio
import socket
import ssl
import struct
from datetime import UTC, datetime
from pathlib import Path

from moorage.http.certificates import create_authority, issue
from moorage.kube.tls import load_pair
from moorage.node.pods.container import Run
from moorage.node.pods.probe_actions import HandlerRunner
from moorage.node.pods.probes import ProbeResult


def listening() -> ssl.SSLSocket:
    pair = issue(create_authority("test", datetime.now(UTC)), ["localhost"], datetime.now(UTC))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    load_pair(context, pair.certificate, pair.key)
    return context.wrap_socket(socket.create_server(("127.0.0.1", 0)), server_side=True)


def probe_of(server: ssl.SSLSocket, folder: Path) -> asyncio.Task[ProbeResult]:
    probe = {"httpGet": {"port": server.getsockname()[1], "scheme": "HTTPS"}}
    return asyncio.create_task(HandlerRunner("127.0.0.1", {}, Run(folder, {}, (0, 0))).attempt(probe, 300))


async def test_cancelled_probe_does_not_wait_for_tls_shutdown(tmp_path: Path) -> None:
    """A hanging container sends no close_notify, and asyncio would wait 30 seconds for it."""
    with listening() as server:
        attempt = probe_of(server, tmp_path)
        with (await asyncio.to_thread(server.accept))[0] as hanging:
            await asyncio.to_thread(hanging.recv)
            attempt.cancel()
            await asyncio.wait([attempt], timeout=20)
            assert attempt.cancelled()


async def test_connection_reset_fails_the_probe(tmp_path: Path) -> None:
    with listening() as server:
        attempt = probe_of(server, tmp_path)
        with (await asyncio.to_thread(server.accept))[0] as leaving:
            await asyncio.to_thread(leaving.recv)
            leaving.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        assert not (await attempt).good
