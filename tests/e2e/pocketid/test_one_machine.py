"""The client lifecycle with `moorage up`, which is killed and restarted along the way."""

from collections.abc import Iterator
from pathlib import Path

import pytest
from tests.e2e.one_machine.machine import Machine

from .deployment import RESYNC, connect, pocketid
from .stages import full_lifecycle, namespace_deletion

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(900)]


@pytest.fixture
def up(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Machine]:
    """Run `moorage up` without LDAP, resyncing every second."""
    for name, value in RESYNC.items():
        monkeypatch.setenv(name, value)
    started = Machine(tmp_path, None)  # type: ignore[arg-type]
    started.start()
    try:
        yield started
    finally:
        if started.process is not None:
            started.stop()


@pytest.mark.case("P5", "P6", "B68", "PIDX1", "PIDX2")
async def test_client_lifecycle_survives_kills(up: Machine, tmp_path: Path) -> None:
    def restart() -> None:
        up.kill()
        up.start()

    with pocketid(tmp_path / "pocketid") as url:
        await full_lifecycle(lambda: connect(up.kubeconfig, url), restart)


async def test_namespace_deletion_cleans_up_pocketid_despite_a_kill(up: Machine, tmp_path: Path) -> None:
    def restart() -> None:
        up.kill()
        up.start()

    with pocketid(tmp_path / "pocketid") as url:
        await namespace_deletion(lambda: connect(up.kubeconfig, url), restart)
