"""A test-only image of Keystone 29: the shipped recipe and its lock file, with another pin for Keystone itself."""

import asyncio
import re
from pathlib import Path

from tests.real.keystone import RECIPE

from moorage.node.images.store import ImageStore, Recipe, default_cache

TAG = "29.0.0"
REFERENCE = f"moorage/keystone:{TAG}"
_PIN = f"""\
keystone=={TAG} \\
    --hash=sha256:827dbe1e2b00d79a87eea8d3fe2e7066a091b1832696de358e29dd7a75597ac4 \\
    --hash=sha256:ee54950042e308adaa9de7a37bdced4296bfec52c7166bbe3f367715f6f2d474
"""


def build(folder: Path) -> Path:
    """Write the recipe to `folder`, and build the image unless it is cached."""
    recipe, tags = re.subn(r'(?m)^tag = ".*"$', f'tag = "{TAG}"', (RECIPE / "image.toml").read_text())
    lock, pins = re.subn(
        r"(?m)^keystone==.*\n(?:    --hash.*\n)+", lambda _: _PIN, (RECIPE / "requirements.txt").read_text()
    )
    assert (tags, pins) == (1, 1)
    (folder / "image.toml").write_text(recipe)
    (folder / "requirements.txt").write_text(lock)
    asyncio.run(ImageStore((Recipe((REFERENCE,), folder),), default_cache(), report_progress=print).prepare(REFERENCE))
    return folder
