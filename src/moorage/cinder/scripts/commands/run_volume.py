"""Run cinder-volume with Moorage's patches."""

from __future__ import annotations

import sys
from importlib import import_module

if __name__ == "__main__":
    volume = import_module("cinder.cmd.volume")  # first, because it prepares the threading library
    import_module("moorage.cinder.scripts.patches.catalog").prepare("volume")

    sys.argv[0] = "cinder-volume"  # the name in its log
    volume.main()
