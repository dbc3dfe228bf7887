"""Run Python in the Cinder image, without a pod."""

import subprocess

from moorage.cinder.workload.scripts import ARCHIVE, script_files


def write_scripts(folder):
    """Write the files that a pod mounts, and return their folder."""
    scripts = folder / "mounted-scripts"
    if not scripts.exists():
        scripts.mkdir()
        for name, content in script_files().items():
            (scripts / name).write_bytes(content)

    return scripts


def python(root, folder, *arguments, overrides=None):
    """Run the image's Python with the scripts in /opt, `folder` in /mnt, and its `ceph` in /etc/ceph."""
    sandbox = ["bwrap", "--ro-bind", root, "/", "--proc", "/proc", "--dev", "/dev", "--tmpfs", "/tmp"]
    sandbox += ["--ro-bind", folder, "/mnt", "--ro-bind-try", folder / "ceph", "/etc/ceph"]
    sandbox += ["--ro-bind", write_scripts(folder), "/opt", "--chdir", "/opt", "--die-with-parent"]
    sandbox += ["--setenv", "PYTHONPATH", f"/opt/{ARCHIVE}"]
    for path, replacement in (overrides or {}).items():
        sandbox += ["--ro-bind", replacement, path]

    argv = [*sandbox, "/usr/bin/python3", *arguments]
    return subprocess.run(argv, capture_output=True, text=True, timeout=900, check=False)
