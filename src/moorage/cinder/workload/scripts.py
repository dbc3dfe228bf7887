"""Bundle the package `moorage.cinder.scripts` for a Cinder's pods.

A ConfigMap has no folders, so the package travels as a zip archive. Beside it, each program has a launcher that does
what `python3 -m` does. Pod templates name only the launchers, because a pod can get the bundle of another release
during an upgrade of the operator.
"""

import io
import zipfile
from functools import cache, lru_cache
from pathlib import Path
from typing import Final

from moorage.cinder import scripts
from moorage.cinder.types.service import Cinder
from moorage.render.bundle import Bundle

ARCHIVE: Final = "scripts.zip"
_FOLDER: Final = Path(scripts.__file__).parent
_PACKAGE: Final = "moorage/cinder/scripts"
_PARENT_PACKAGES: Final = ("moorage", "moorage/cinder")
"""They are empty in the archive, because the image lacks the operator's dependencies."""
_MONITOR_PROGRAMS: Final = ("monitor", "monitor_cinder")
_LAUNCHER: Final = '''"""Run {module} from the archive beside this file."""
import os
import runpy
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "{archive}"))
globals().update(runpy.run_module("{module}", run_name=__name__, alter_sys=True))
'''
"""It copies the module's names for uWSGI, which imports a launcher to get its `application`."""


@cache
def script_files() -> dict[str, bytes]:
    """Build the files of the bundle: the archive, the launchers and the replacement for sudo."""
    commands = [f"commands.{path.stem}" for path in (_FOLDER / "commands").glob("[!_]*.py")]
    monitors = [f"monitors.{name}" for name in _MONITOR_PROGRAMS]
    files = {ARCHIVE: _archive(), "sudo": (_FOLDER / "sudo").read_bytes()}

    for program in (*commands, *monitors):
        launcher = _LAUNCHER.format(module=f"{scripts.__name__}.{program}", archive=ARCHIVE)
        files[f"{program.rpartition('.')[2]}.py"] = launcher.encode()

    return files


def scripts_bundle(cinder: Cinder) -> Bundle:
    return _bundle(f"{cinder.metadata.name}-scripts")


@lru_cache(maxsize=8)
def _bundle(base: str) -> Bundle:
    """Reuse the bundle, which is too large to hash and encode at each step of a reconcile."""
    return Bundle(base, script_files())


def _archive() -> bytes:
    """Pack the package so that the same source always gives the same bytes, because other bytes restart the pods."""
    modules = {
        f"{_PACKAGE}/{path.relative_to(_FOLDER).as_posix()}": path.read_bytes() for path in _FOLDER.rglob("*.py")
    }
    modules |= {f"{parent}/__init__.py": b"" for parent in _PARENT_PACKAGES}

    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w") as archive:
        for name, source in sorted(modules.items()):
            archive.writestr(zipfile.ZipInfo(name), source)  # uncompressed, and with a fixed date

    return buffer.getvalue()
