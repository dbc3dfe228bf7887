"""An ordinary user's shell on a prepared host. The account exists only in the mount namespace of its commands."""

import contextlib
import os
import shutil
import subprocess
import tempfile
from dataclasses import dataclass, field
from pathlib import Path

from tests.real.wheels import user_environment

NAME = "moorage-reader"
ID = 61_002
_SUBORDINATE_IDS = f"{NAME}:900000:65536"
_ENTER = f"""
for file in "$0"/*; do mount --bind "$file" "/etc/${{file##*/}}"; done
exec setpriv --reuid={ID} --regid={ID} --clear-groups bash -euo pipefail -c "$1"
"""


@dataclass
class OrdinaryUser:
    """Every user can read `folder`. Lines that start with `export` also apply to later scripts."""

    folder: Path
    exports: list[str] = field(default_factory=list)

    @property
    def home(self):
        return self.folder / "home"

    def run(self, script, *, status=0):
        """Return standard output and standard error, as a terminal shows them."""
        environment = {
            name: value
            for name, value in user_environment().items()
            if not name.startswith(("XDG_", "TMP", "MOORAGE_CACHE"))
        }
        environment |= {"HOME": str(self.home), "USER": NAME, "LOGNAME": NAME, "PATH": "/usr/bin:/bin"}

        argv = ["unshare", "--mount", "sh", "-ec", _ENTER, self.folder / "etc", "\n".join([*self.exports, script])]
        done = subprocess.run(
            argv,
            cwd=self.home,
            env=environment,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            check=False,
        )
        print(f"$ {script}\n{done.stdout}")
        assert done.returncode == status, f"{script}\n{done.stdout}"

        self.exports += [line for line in script.splitlines() if line.startswith("export ")]
        return done.stdout


@contextlib.contextmanager
def ordinary_user():
    user = OrdinaryUser(Path(tempfile.mkdtemp(prefix="moorage-user-", dir="/var/tmp")))
    user.folder.chmod(0o755)
    user.home.mkdir(0o700)  # as Debian creates it
    os.chown(user.home, ID, ID)

    entries = {
        "passwd": f"{NAME}:x:{ID}:{ID}::{user.home}:/bin/bash",
        "group": f"{NAME}:x:{ID}:",
        "subuid": _SUBORDINATE_IDS,
        "subgid": _SUBORDINATE_IDS,
    }
    (user.folder / "etc").mkdir()
    for name, entry in entries.items():
        (user.folder / "etc" / name).write_text(f"{Path('/etc', name).read_text()}{entry}\n")

    try:
        yield user
    finally:
        shutil.rmtree(user.folder)
