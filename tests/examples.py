"""A copy of the examples in which the passwords are filled in, as their READMEs tell users to do."""

import hashlib
import shutil
import tempfile
from contextlib import suppress
from pathlib import Path

from moorage.demo.example_files import with_passwords

SHIPPED = Path(__file__).parents[1] / "examples"


def _filled_copy():
    """The folder is named after its content, so that all workers and runs share it."""
    paths = sorted(path for path in SHIPPED.rglob("*") if path.is_file())
    files = {path.relative_to(SHIPPED): with_passwords(path.read_text()) for path in paths}
    digest = hashlib.sha256(repr(files).encode()).hexdigest()[:16]

    folder = Path(__file__).parents[1] / ".pytest_cache" / digest
    if not folder.exists():
        folder.parent.mkdir(exist_ok=True)
        staging = Path(tempfile.mkdtemp(dir=folder.parent))
        staging.chmod(0o755)
        for name, text in files.items():
            target = staging / "examples" / name
            target.parent.mkdir(parents=True, exist_ok=True)
            target.write_text(text)
            shutil.copymode(SHIPPED / name, target)

        with suppress(OSError):  # another worker was faster
            staging.rename(folder)
        shutil.rmtree(staging, ignore_errors=True)
    return folder / "examples"


EXAMPLES = _filled_copy()
