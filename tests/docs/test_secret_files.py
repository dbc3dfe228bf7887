"""Documented commands that write a secret keep it private, and do not destroy an earlier one."""

import os
import subprocess

import pytest
from tests.docs.commands import blocks

PROGRAMS = ("moorage", "kubectl", "mariadb", "mariadb-dump")
MASTER_KEY = "delegation-files/master.key"
WRITERS = [
    ("delegation/helm.md", MASTER_KEY),
    ("guides/existing-cloud-automation.md", "keystone.corp.conf"),
    ("guides/keystone-existing-database.md", "keystone.sql"),
]


@pytest.fixture
def paste(tmp_path):
    """Run a page's first block that names a file. Shell functions replace the programs that need a server."""
    (tmp_path / "delegation-files").mkdir()

    def paste(page, file, failing=()):
        found = [*blocks(f"docs/{page}", language="sh"), *blocks(f"docs/{page}", language="shell")]
        functions = [f"{name}() {{ {'false' if name in failing else f'echo {name}'}; }}" for name in PROGRAMS]
        script = "\n".join(["umask 022", *functions, next(block for block in found if file in block)])
        env = {"PATH": os.defpath, "HOME": tmp_path}
        return subprocess.run(["bash", "-c", script], cwd=tmp_path, env=env, capture_output=True, text=True).stdout

    return paste


@pytest.mark.parametrize(("page", "file"), WRITERS)
def test_a_new_file_is_private(paste, tmp_path, page, file):
    paste(page, file)

    assert (tmp_path / file).read_text()
    assert (tmp_path / file).stat().st_mode & 0o777 == 0o600


@pytest.mark.parametrize(("page", "file"), [*WRITERS, ("guides/kubernetes.md", "moorage-values.yaml")])
def test_an_earlier_file_survives(paste, tmp_path, page, file):
    (tmp_path / file).write_text("earlier")

    paste(page, file, failing=("moorage", "mariadb-dump"))

    assert (tmp_path / file).read_text() == "earlier"


def test_a_rotation_needs_the_earlier_master_keys(paste, tmp_path):
    assert "kubectl" not in paste("delegation/rotate-secrets.md", MASTER_KEY)

    (tmp_path / MASTER_KEY).write_text("earlier\n")
    assert "kubectl" in paste("delegation/rotate-secrets.md", MASTER_KEY)
    assert (tmp_path / MASTER_KEY).read_text().splitlines()[:-1] == ["earlier"]
