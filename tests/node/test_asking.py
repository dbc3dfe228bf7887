"""One attempt of a probe."""

from __future__ import annotations

import asyncio
import socket
import ssl
from datetime import UTC, datetime
from pathlib import Path

from moorage.kube.tls import load_pair
from moorage.node.pods.asking import Asker
from moorage.node.pods.container import Run
from moorage.serving.certificates import issue, make_authority


async def test_a_probe_that_is_given_up_waits_for_no_farewell_of_tls(tmp_path: Path) -> None:
    """A container that hangs sends none, and asyncio would wait half a minute for it."""
    pair = issue(make_authority("test", datetime.now(UTC)), ["localhost"], datetime.now(UTC))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    load_pair(context, pair.certificate, pair.key)
    with context.wrap_socket(socket.create_server(("127.0.0.1", 0)), server_side=True) as server:
        probe = {"httpGet": {"port": server.getsockname()[1], "scheme": "HTTPS"}}
        asking = asyncio.create_task(Asker("127.0.0.1", {}, Run(tmp_path, {}, (0, 0))).attempt(probe, 300))
        with (await asyncio.to_thread(server.accept))[0] as hanging:
            await asyncio.to_thread(hanging.recv)
            asking.cancel()
            await asyncio.wait([asking], timeout=20)
            assert asking.cancelled()
