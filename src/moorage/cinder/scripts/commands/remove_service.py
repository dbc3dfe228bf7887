"""Remove a volume service from Cinder's registry, and verify that it is gone.

Usage: remove_service.py HOST CONFIG_FILE RESULT_FILE

cinder-manage exits with 0 or 2 for an unknown host, depending on its release, and also with 2 for an unreadable
configuration. So the exit code alone proves nothing.
"""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path

from moorage.cinder.scripts.monitors.monitor_database import check_registry

BINARY = "cinder-volume"
CONFIGURATION_ERROR = 65
STILL_REGISTERED = 75


def manage(config: str, *arguments: str) -> subprocess.CompletedProcess[str]:
    command = ["cinder-manage", "--config-file", config, *arguments]
    result = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=False)  # noqa: S603 - no shell
    print(result.stdout, end="", flush=True)
    return result


def remove(host: str, config: str) -> int:
    removal = manage(config, "service", "remove", BINARY, host)
    if removal.returncode == 2 and "Host not found" not in removal.stdout:
        return CONFIGURATION_ERROR
    if removal.returncode not in (0, 2):
        return removal.returncode
    listing = manage(config, "service", "list")
    if listing.returncode != 0:
        return CONFIGURATION_ERROR if listing.returncode == 2 else listing.returncode
    if [BINARY, host] in (line.split()[:2] for line in listing.stdout.splitlines()):
        print(f"{host} is still registered; another cinder-volume process may be running under that name")
        return STILL_REGISTERED
    return 0


def count_volumes(host: str) -> int | None:
    """Count the volumes that stay on the backend. A failure must not undo a successful removal."""
    try:
        return int(check_registry(host)["volumes"])
    except Exception:  # noqa: BLE001
        return None


def main(host: str, config: str, result_file: str) -> int:
    code = remove(host, config)
    if code == 0:
        Path(result_file).write_text(json.dumps({"volumes": count_volumes(host)}))
    return code


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
