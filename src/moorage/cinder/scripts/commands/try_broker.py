"""Test the broker settings in the working directory, before any pod gets them.

Usage: try_broker.py OPTIONS_JSON, with the options of extraConfig that affect the check, as environment variables.
"""

from __future__ import annotations

import json
import os
import sys
from pathlib import Path

from .check_broker import LoginRefused, Unreachable, broker_fault, read_config


def main(extra: dict[str, str]) -> int | str | None:
    os.environ.update(extra)
    conf = read_config(os.devnull)
    for name in ("rabbit_quorum_queue", "rabbit_transient_quorum_queue"):
        conf.set_default(name, Path("queue-type").read_text() == "Quorum", "oslo_messaging_rabbit")

    ca_file = "ca.crt" if Path("ca.crt").exists() else Path("ca-file").read_text()
    try:
        return broker_fault(Path("url").read_text(), conf, ca_file, every=True)
    except (LoginRefused, Unreachable) as error:
        print(error, file=sys.stderr)
        return os.EX_NOPERM if isinstance(error, LoginRefused) else os.EX_TEMPFAIL


if __name__ == "__main__":
    sys.exit(main(json.loads(sys.argv[1])))
