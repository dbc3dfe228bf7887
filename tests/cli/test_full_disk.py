"""`moorage status` reports a full disk, which blocks new logins even when every resource is ready."""

import pytest

from moorage.cli import status
from moorage.core.errors import TransportError
from moorage.kube.client import Client
from moorage.kube.errors import ApiError, ConnectionFailed, NotFound

FULL = "the disk of the data folder is full"


class DiskStatusClient(Client):
    """Raises `error` for the disk status request, or reports free space."""

    def __init__(self, error: TransportError | None) -> None:
        self.error = error

    async def raw(self, *_: object, **__: object) -> object:
        if self.error is not None:
            raise self.error
        return {"full": False}


@pytest.mark.parametrize(
    ("error", "warning"),
    [
        (ApiError(507, "InsufficientStorage", FULL), FULL),
        (NotFound(404, "NotFound", "page not found"), ""),
        (ConnectionFailed("gone"), ""),
        (None, ""),
    ],
    ids=["full", "another server", "no answer", "room"],
)
async def test_disk_is_reported_full_only_if_the_server_says_so(error: TransportError | None, warning: str) -> None:
    """A Kubernetes API server does not serve this path."""
    assert await status._full_disk(DiskStatusClient(error)) == warning


@pytest.mark.parametrize(("full", "code"), [(FULL, 1), ("", 0)])
def test_full_disk_warns_and_exits_1(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str], full: str, code: int
) -> None:
    """The warning goes to standard error, so JSON output is unaffected."""
    monkeypatch.setattr(status, "with_client", lambda *_: ([], full))
    with pytest.raises(SystemExit) as ended:
        status.command([])
    assert ended.value.code == code
    assert capsys.readouterr().err == (f"warning: {full}\n" if full else "")
