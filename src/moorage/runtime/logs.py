"""Configure console or JSON logging. Secrets are redacted, and tracebacks omit local variables."""

import sys
from collections.abc import Callable, MutableMapping
from typing import Any

import structlog

from moorage.core import json as wire
from moorage.core.errors import InputError
from moorage.core.printable import printable
from moorage.core.redaction import HIDDEN, is_secret_name, without_credentials


def redact(_logger: Any, _method: str, event: MutableMapping[str, Any]) -> MutableMapping[str, Any]:
    """Mask fields with secret names, and credentials in any text."""
    for name, value in event.items():
        if is_secret_name(name):
            event[name] = HIDDEN
        elif isinstance(value, str):
            event[name] = without_credentials(value)
    return event


def _line(event: MutableMapping[str, Any], default: Callable[[Any], Any]) -> str:
    return wire.dumps(event, default).decode()


_LEVELS = {"debug": 10, "info": 20, "warning": 30, "error": 40}


def configure(*, json: bool | None = None, level: str = "info") -> None:
    """Log to standard error. By default the format is JSON unless that is a terminal."""
    if level not in _LEVELS:
        raise InputError("--log-level", f"{level} is not a log level", f"Use one of {', '.join(_LEVELS)}")
    machine = not sys.stderr.isatty() if json is None else json
    renderer: Any = (
        structlog.processors.JSONRenderer(_line)
        if machine
        else structlog.dev.ConsoleRenderer(
            colors=sys.stderr.isatty(), exception_formatter=structlog.dev.plain_traceback
        )
    )
    structlog.configure(
        processors=[
            structlog.processors.add_log_level,
            structlog.processors.TimeStamper(fmt="iso", utc=True),
            *([structlog.processors.format_exc_info] if machine else []),
            redact,
            renderer,
        ],
        wrapper_class=structlog.make_filtering_bound_logger(_LEVELS[level]),
        logger_factory=structlog.WriteLoggerFactory(sys.stderr),
        cache_logger_on_first_use=False,
    )


def configure_for_command() -> None:
    """Print the warnings of controllers that run inside a command as plain lines, each once."""
    printed: set[str] = set()

    def render(_logger: Any, _method: str, event: MutableMapping[str, Any]) -> str:
        line = printable(": ".join(map(str, ("warning", event.pop("event"), *event.values()))))
        if line in printed:
            raise structlog.DropEvent

        printed.add(line)
        return line

    configure(json=False, level="warning")
    structlog.configure(processors=[structlog.processors.format_exc_info, redact, render])
