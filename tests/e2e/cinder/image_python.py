"""Run Python in the Cinder image, without a pod."""

import subprocess
from pathlib import Path

from moorage.cinder import scripts


def python(root, folder, *arguments, overrides=None):
    """Run the image's Python with the scripts in /opt, `folder` in /mnt, and its `ceph` in /etc/ceph."""
    sandbox = ["bwrap", "--ro-bind", root, "/", "--proc", "/proc", "--dev", "/dev", "--tmpfs", "/tmp"]
    sandbox += ["--ro-bind", folder, "/mnt", "--ro-bind-try", folder / "ceph", "/etc/ceph"]
    sandbox += ["--ro-bind", Path(scripts.__file__).parent, "/opt", "--chdir", "/opt", "--die-with-parent"]
    for path, replacement in (overrides or {}).items():
        sandbox += ["--ro-bind", replacement, path]

    argv = [*sandbox, "/usr/bin/python3", *arguments]
    return subprocess.run(argv, capture_output=True, text=True, timeout=900, check=False)
