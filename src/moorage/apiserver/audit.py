"""The API server's audit log: one JSON line per write, denial or Secret read. Bodies are never logged.

Lines are written before the response, but not synced. They survive a crash, but possibly not a power failure.
"""

import os
from contextlib import suppress
from datetime import UTC, datetime
from functools import lru_cache
from json.encoder import encode_basestring_ascii as _text
from pathlib import Path

from moorage.apiserver.request import Request

_ROTATE_AT = 20 * 1024 * 1024
_WRITES = frozenset({"create", "update", "patch", "delete", "deletecollection"})


@lru_cache(maxsize=1024)
def _who_text(word: str, name: str, groups: tuple[str, ...]) -> str:
    return f'"{word}":{_text(name)},"{word}Groups":[{",".join(map(_text, groups))}]'


def _who(request: Request) -> str:
    actor = request.actor or request.user
    as_whom = request.user
    text = _who_text("user", actor.name, actor.groups)
    if request.actor is not None:
        text += "," + _who_text("impersonatedUser", as_whom.name, as_whom.groups)
    return f'{text},"peer":{_text(request.peer)}'


class Audit:
    """Appends to one file, which is kept in two generations of 20 MiB."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._open()

    def _open(self) -> None:
        self._file = os.open(self._path, os.O_WRONLY | os.O_CREAT | os.O_APPEND | os.O_CLOEXEC, 0o600)
        self._size = os.fstat(self._file).st_size
        self._torn = False

    def write(self, request: Request, status: int, seconds: float) -> None:
        """Log a request if it is auditable. A disk error loses the line, but does not fail the request."""
        target = request.target
        if target.verb not in _WRITES and status not in (401, 403) and target.resource != "secrets":
            return
        line = (
            f'{{"time":"{datetime.now(UTC).isoformat(timespec="milliseconds")}",{_who(request)},'
            f'"verb":{_text(target.verb)},"path":{_text(target.path)},'
            f'"dryRun":{"true" if request.query.get("dryRun") else "false"},'
            f'"code":{status},"ms":{seconds * 1000:.1f}}}\n'
        )
        with suppress(OSError):
            self._append(line.encode())
            if self._size > _ROTATE_AT:
                self._path.replace(self._path.with_suffix(".log.1"))
                os.close(self._file)
                self._open()

    def _append(self, line: bytes) -> None:
        """Append a line, starting on a new one if a full disk truncated the last."""
        written = os.write(self._file, b"\n" + line if self._torn else line)
        self._torn = not written or written < len(line)
        self._size += written

    def close(self) -> None:
        os.close(self._file)
