"""Generate the systemd unit of one-machine mode, and report readiness to systemd."""

import contextlib
import os
import re
import socket
import sys
from collections.abc import Sequence

COMMAND = (sys.executable, "-P", "-m", "moorage.cli", "up")
_UNIT = """\
# Install as /etc/systemd/system/moorage.service. `moorage up OPTIONS --print-unit` prints it for your paths and options.
[Unit]
Description=Moorage in one-machine mode
Wants=network-online.target
After=network-online.target remote-fs.target

[Service]
# `systemctl start` returns once the machine is ready, and fails if it stops before that.
Type=notify
TimeoutStartSec=600
User={user}
# With --exact, an option that this line lacks has its default.
ExecStart={command}
Restart=on-failure
RestartSec=5
# Exit code 2 is an invalid option, which a restart cannot fix.
RestartPreventExitStatus=2
# Send SIGTERM to Moorage alone, which stops the pods in order. Raise the timeout above your longest grace period.
KillMode=mixed
TimeoutStopSec=300
# A pod that runs out of memory must not stop the others.
OOMPolicy=continue
LimitNOFILE=65536
# Pods are sandboxed with user and mount namespaces, so do not add RestrictNamespaces or PrivateUsers.

[Install]
WantedBy=multi-user.target
"""  # noqa: E501


def unit(argv: Sequence[str], user: str) -> str:
    return _UNIT.format(user=user, command=" ".join(map(_quote, argv)))


def is_started_by_unit() -> bool:
    """Whether systemd waits for this process, or it runs the command of a printed unit."""
    return "NOTIFY_SOCKET" in os.environ or tuple(sys.orig_argv[1 : len(COMMAND)]) == COMMAND[1:]


def notify_ready() -> None:
    """Send the message of sd_notify(3), if systemd waits for one. A leading `@` marks an abstract socket."""
    address = os.environ.get("NOTIFY_SOCKET", "")
    if not address.startswith(("/", "@")):
        return

    # The variable may be inherited from a service that has stopped, which is no reason to fail.
    with contextlib.suppress(OSError), socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.sendto(b"READY=1", socket.MSG_DONTWAIT, re.sub("^@", "\0", address))


def _quote(word: str) -> str:
    """Quote one word of ExecStart, so that systemd expands no specifier, variable or escape in it."""
    if re.fullmatch(r"[\w./:=,@+-]+", word):
        return word
    escaped = re.sub(r'[\x00-\x1f\x7f"\\]', lambda match: f"\\x{ord(match[0]):02x}", word)
    return '"' + escaped.replace("%", "%%").replace("$", "$$") + '"'
