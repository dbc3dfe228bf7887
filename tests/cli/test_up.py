"""Start-up of `moorage up`: its first line, the data directory's mode and its errors."""

import socket
import stat
from pathlib import Path

import pytest
from tests.cli.conftest import Run
from tests.cli.harness import up

pytestmark = pytest.mark.slow


@pytest.mark.case("P2")
def test_data_directory_is_made_private(tmp_path: Path) -> None:
    """Packages and service managers create it with mode 0755, and it holds every Secret."""
    data = tmp_path / "data"
    data.mkdir(mode=0o755)
    with up(data) as (line, process):
        assert line == f"kubeconfig: {data}/kubeconfig\n"
        assert stat.S_IMODE(data.stat().st_mode) == 0o700
        assert stat.S_IMODE((data / "kubeconfig").stat().st_mode) == 0o600
    assert process.returncode == 0


def test_second_machine_on_the_same_data_exits_3(tmp_path: Path, moorage: Run) -> None:
    with up(tmp_path / "data"):
        done = moorage("up", "--data", tmp_path / "data")
    assert done.returncode == 3
    assert "another `moorage up` runs on this data\nUse it: kubeconfig" in done.stderr


def test_port_in_use_exits_3(tmp_path: Path, moorage: Run) -> None:
    with socket.socket() as taken:
        taken.bind(("127.0.0.1", 0))
        taken.listen()
        port = taken.getsockname()[1]
        done = moorage("up", "--data", tmp_path / "data", "--port", port)
    assert done.returncode == 3
    assert "Traceback" not in done.stderr
    # A host that cannot run pods gets a warning first.
    assert done.stderr.endswith(f"error: port {port}: is taken by another process\nChoose another with --port\n")


@pytest.mark.parametrize(
    ("args", "message"),
    [
        (("--data", ""), "--data: is empty"),
        (("--history", "soon"), "--history"),
        (("--log-level", "loud"), "is not a log level"),
    ],
)
def test_invalid_options_exit_2(moorage: Run, args: tuple[str, str], message: str) -> None:
    done = moorage("up", *args)
    assert done.returncode == 2
    assert message in done.stderr


def test_file_as_data_directory_exits_3(tmp_path: Path, moorage: Run) -> None:
    (tmp_path / "file").write_text("")
    done = moorage("up", "--data", tmp_path / "file")
    assert done.returncode == 3
    assert "cannot be used" in done.stderr


def test_invalid_image_option_is_refused_before_anything_is_created(tmp_path: Path, moorage: Run) -> None:
    wrong = moorage("up", "--data", tmp_path / "data", "--image", "pocket-id")
    assert wrong.returncode == 2
    assert "--image pocket-id: is not NAME=FOLDER" in wrong.stderr
    missing = moorage("up", "--data", tmp_path / "data", "--image", f"pocket-id={tmp_path / 'nowhere'}")
    assert missing.returncode == 2
    assert "image.toml: No such file or directory" in missing.stderr
    assert not (tmp_path / "data").exists()
