"""The recorded data of earlier releases."""

import lzma
import subprocess
from pathlib import Path


def unpack(name, folder):
    """Extract an archive with its file modes. Python decompresses it, because a minimal system has no `xz`."""
    content = lzma.decompress(Path(__file__).with_name(name).read_bytes())
    subprocess.run(["tar", "-xpm", "--no-same-owner", "-C", folder], input=content, check=True)
