"""Pick the line of a failed container's output that names the cause."""

import re
from itertools import pairwise
from typing import Final

_TAIL_BYTES: Final = 2048
"""The kubelet keeps this much of the log, and may cut the first line anywhere, even inside a secret."""
_OSLO_PREFIX: Final = re.compile(r"^\d{4}-\d\d-\d\d [\d:.]+ \d+ (?:ERROR|CRITICAL) \S+ ?(?:\[[^\]]*\] ?)?")
_EXCEPTION: Final = re.compile(r"(?:\w+\.)*[A-Z]\w*(?:: \S.*)?")
_CHATTER: Final = re.compile(
    r"""
    \d{4}-\d\d-\d\d\ [\d:.]+\ \d+\ (?:DEBUG|INFO|WARNING)\s  # oslo.log
    | .{0,32}\b(?:DBG|INF|WRN|level=(?:DEBUG|INFO|WARN))\s  # Go
    | \{.*"level(?:name)?":\ ?"(?:DEBUG|INFO|WARN|WARNING)"
    | \S+\ (?:\[[^\]]+\]\ )?"[A-Z]+\ \S+\ HTTP/[\d.]+"\ \d{3}\s  # access log
    | \[[^\]]+\]\ \[\w*:(?:notice|info|warn)\] | AH00015:  # Apache
    | \*\*\*\s | OOPS\ ! | VACUUM: | goodbye\ to\ uWSGI | unable\ to\ load\ app\ \d | SIGINT/SIG  # uWSGI
    | (?:spawned|Respawned)\ uWSGI | worker\ \d+\ buried | [Gg]racefully\ | \.\.\.gracefully | WSGI\ app\ \d
    | .*\ -\ need-app\ requested | Traceback\ \(most\ recent | During\ handling\ of | The\ above\ exception
    | running\ "unix_signal:
    | .*\bKeyboardInterrupt$  # how uWSGI stops the other workers after one has failed
    | \(Background\ on\ this\ error | \[SQL: | \[parameters:  # SQLAlchemy
    """,
    re.VERBOSE,
)


def relevant_line(output: str) -> str:
    """Return the last exception of a Python traceback, or else the last line that is not routine logging, or ""."""
    lines = output.splitlines()
    if len(lines) > 1 and len(output.encode(errors="replace")) >= _TAIL_BYTES:
        del lines[0]
    texts = (_OSLO_PREFIX.sub("", line).rstrip() for line in lines)
    lines = [text for text in texts if text and not _CHATTER.match(text)]
    for before, line in reversed(list(pairwise(lines))):
        if before.startswith("  ") and _EXCEPTION.fullmatch(line):
            return line
    return next((line for line in reversed(lines) if not line.startswith("  ")), "").strip()
