"""Oversized and deeply nested files are refused with a message."""

import socket
import subprocess
from pathlib import Path
from unittest.mock import Mock

import pytest
from osc_lib.exceptions import CommandError
from tests.agent.harness import COMMAND
from tests.cli.conftest import EXAMPLE
from tests.cli.runner import run_moorage

from moorage.core.errors import InputError
from moorage.delegation.admin.check_token import SvidFiles, check_token
from moorage.delegation.config import read_secret
from moorage.delegation.store.archive import read_archive
from moorage.delegation.store.etcd import _tls_context
from moorage.node.images.recipe import load
from moorage.process.files import LARGE_FILE, SMALL_FILE, FileTooLarge, read_limited
from moorage_auth.osc.files import read_file
from moorage_auth.osc.keys import public_keys

pytestmark = pytest.mark.slow


@pytest.fixture
def huge(tmp_path):
    with (tmp_path / "huge").open("wb") as file:
        file.truncate(LARGE_FILE + 1)
    return tmp_path / "huge"


@pytest.mark.parametrize(
    "line",
    [
        "get pods --kubeconfig huge",
        "lint huge",
        "mapping test huge --claim a=b",
        "secret create a --kubeconfig absent --from-file huge",
        "secret create a --kubeconfig absent --from-file .",
        "secret create a --kubeconfig absent --from-file key=-",
        f"render {EXAMPLE} --out out --document https://idp.example=huge",
        "delegation check --config huge",
    ],
    ids=lambda line: line.replace(str(EXAMPLE), "example"),
)
def test_oversized_file(moorage, huge, line):
    done = moorage(*line.split(), given="x" * (SMALL_FILE + 1))

    assert done.returncode == 2
    assert " MiB" in done.stderr


def test_oversized_password(huge):
    with pytest.raises(InputError, match="larger than 1 MiB"):
        read_secret(huge, "keystone.password_file")


def test_endless_file():
    with pytest.raises(FileTooLarge):
        read_limited(Path("/dev/zero"), SMALL_FILE)


def test_oversized_or_nested_keys(huge):
    with pytest.raises(CommandError, match="larger than 1 MiB"):
        read_file("--keys", str(huge))
    with pytest.raises(CommandError, match="JSON Web Key Set"):
        public_keys(b"[" * 500_000, "--keys")


@pytest.mark.parametrize("line", ["get pods --kubeconfig deep", "lint deep", "mapping test deep --claim a=b"])
def test_deep_nesting(moorage, tmp_path, line):
    (tmp_path / "deep").write_text("- " * 200_000)

    assert moorage(*line.split()).returncode == 2


@pytest.mark.parametrize(("file", "fault"), [("huge", "larger than 16 MiB"), ("blank", "is empty")])
def test_unusable_os_cacert(tmp_path, huge, file, fault):
    (tmp_path / "blank").touch()
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        env = {"OS_AUTH_URL": f"https://127.0.0.1:{closed.getsockname()[1]}/v3", "OS_CACERT": file}
        env |= {"OS_USERNAME": "a", "OS_PASSWORD": "b", "OS_PROJECT_NAME": "c", "HOME": str(tmp_path)}

        assert fault in run_moorage(["keystone", "audit"], tmp_path, env=env).stderr


def test_oversized_recipe(huge, tmp_path):
    huge.rename(tmp_path / "image.toml")

    with pytest.raises(InputError, match=r"image\.toml.*larger than 16 MiB"):
        load(tmp_path)


@pytest.mark.parametrize("names", [("huge", "small"), ("small", "huge")])
def test_oversized_client_certificate(huge, tmp_path, names):
    (tmp_path / "small").touch()
    certificate, key = (str(tmp_path / name) for name in names)

    with pytest.raises(InputError, match="larger than 16 MiB"):
        _tls_context(Mock(ca_file=None, cert_file=certificate, key_file=key, endpoints=()))
    with (
        pytest.raises(InputError, match="larger than 16 MiB"),
        check_token(Mock(), {}, SvidFiles(certificate, key, "")),
    ):
        pass


def test_oversized_ca_of_the_agent(huge, tmp_path):
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        url = f"https://127.0.0.1:{closed.getsockname()[1]}/v4/workloads/a/b"
        argv = [*COMMAND, url, "--token-file", tmp_path / "token", "--dir", tmp_path]
        done = subprocess.run(argv, env={"OS_CACERT": str(huge)}, capture_output=True, text=True, check=False)

    assert done.returncode == 125
    assert "larger than 16 MiB" in done.stderr


def test_wrong_backup_is_refused_by_its_header(huge):
    with pytest.raises(InputError, match="is not a backup"):
        read_archive(huge, Mock())
