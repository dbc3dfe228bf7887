"""Generate the systemd unit of one-machine mode."""

from __future__ import annotations

import re
from collections.abc import Sequence

_UNIT = """\
# Install as /etc/systemd/system/moorage.service. `moorage up OPTIONS --print-unit` prints it for your paths and options.
[Unit]
Description=Moorage in one-machine mode
Wants=network-online.target
After=network-online.target remote-fs.target

[Service]
Type=exec
User={user}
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
"""


def unit(argv: Sequence[str], user: str) -> str:
    return _UNIT.format(user=user, command=" ".join(map(_quote, argv)))


def _quote(word: str) -> str:
    """Quote one word of ExecStart, so that systemd expands no specifier, variable or escape in it."""
    if re.fullmatch(r"[\w./:=,@+-]+", word):
        return word
    escaped = re.sub(r'[\x00-\x1f\x7f"\\]', lambda match: f"\\x{ord(match[0]):02x}", word)
    return '"' + escaped.replace("%", "%%").replace("$", "$$") + '"'
