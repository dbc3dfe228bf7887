"""Atomic, durable file writes."""

import errno
import os
from collections.abc import Callable
from pathlib import Path
from unittest.mock import Mock

import pytest

from moorage.node.pods.shim import write_json
from moorage.process.files import write_atomic


@pytest.mark.parametrize(
    "write", [lambda path: write_atomic(path, b"{}"), lambda path: write_json(str(path.parent), path.name, {})]
)
def test_content_is_synced_before_the_rename_and_the_directory_after(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, write: Callable[[Path], None]
) -> None:
    path, synced = tmp_path / "state", []
    path.write_text("old")

    def fsync(descriptor: int) -> None:
        target = Path(f"/proc/self/fd/{descriptor}").resolve()
        synced.append((target if target.is_dir() else target.read_text(), path.read_text()))

    monkeypatch.setattr(os, "fsync", fsync)
    write(path)
    assert synced == [("{}", "old"), (tmp_path, "{}")]
    assert path.stat().st_mode & 0o777 == 0o600


def test_a_failed_write_names_the_file_and_changes_nothing(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    path = tmp_path / "state"
    path.write_text("old")
    monkeypatch.setattr(os, "fsync", Mock(side_effect=OSError(errno.ENOSPC, "full")))
    with pytest.raises(OSError, match=str(path)):
        write_atomic(path, b"new")
    assert [item.read_text() for item in tmp_path.iterdir()] == ["old"]
