"""Run the cluster guide's commands on an installation's cloud.conf."""

import subprocess

from tests.docs.commands import blocks


def convert(existing, folder):
    [script] = blocks("docs/delegation/clusters.md", "Convert an existing cloud.conf", "sh")
    (folder / "old.conf").write_text(existing)

    subprocess.run(["sh", "-ec", script], cwd=folder, check=True)
    return (folder / "cloud.conf").read_text()
