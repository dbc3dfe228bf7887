"""Build the images of the test cluster without a registry, and export them to $CLUSTER_HOME/images.

Besides the images of `make images`, the tests need a pause image, the operator of the previous release, and a
Cinder image whose NFS client is a stand-in. With LDAP=1, only Keystone and the operators of the previous release and of
this checkout are built.
"""

import asyncio
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[2]))

from images import ROOT, Builder, Image, explain, images
from testbeds.conformance import SERVERS

from moorage.node.images.sources import debian_sources, host_apt_options

HOME = Path(os.environ["CLUSTER_HOME"])
REGISTRY = os.environ["REGISTRY"]
BASE = "localhost/moorage-test/debian:{suite}"
PYTHON_BASE = "localhost/moorage-test/python:3.14"
PREVIOUS_RELEASE = "878fffff"


def build_base(builder: Builder, suite: str) -> None:
    """Bootstrap a stand-in for debian:SUITE-slim from the machine's Debian mirror."""
    base = BASE.format(suite=suite)
    if base in builder.run("images", "--format", "{{.Name}}:{{.Tag}}").split():
        return
    print(f"building {base}", flush=True)
    with tempfile.TemporaryDirectory(dir=HOME) as scratch:
        sources, root = Path(scratch, "sources.list"), Path(scratch, "root.tar")
        sources.write_text(asyncio.run(debian_sources(suite)))
        options = ["force-unsafe-io", "path-exclude=/usr/share/doc/*", "path-exclude=/usr/share/locale/*"]
        command = ["mmdebstrap", "--variant=minbase", *(f"--dpkgopt={option}" for option in options)]
        command += [f"--aptopt={option}" for option in asyncio.run(host_apt_options())]
        command += [suite, str(root), str(sources)]
        subprocess.run(command, check=True, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        path = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
        add_layer(builder, "scratch", base, root, "/", "--env", path)


def build_python_base(builder: Builder) -> None:
    """Make a stand-in for python:3.14-slim-trixie from Debian's stand-in and conda-forge's Python."""
    if PYTHON_BASE in builder.run("images", "--format", "{{.Name}}:{{.Tag}}").split():
        return

    print(f"building {PYTHON_BASE}", flush=True)
    trust = ("--env", "SSL_CERT_FILE=/usr/local/ssl/cacert.pem")
    add_layer(builder, BASE.format(suite="trixie"), PYTHON_BASE, SERVERS["python"].home, "/usr/local", *trust)


def add_layer(builder: Builder, parent: str, tag: str, source: Path, target: str, *config: str) -> None:
    container = builder.run("from", "--pull-never", parent).split()[-1]
    builder.run("add", container, str(source), target)
    builder.run("config", *config, container)
    builder.run("commit", "--rm", "--timestamp", "0", container, tag)


def release_image(release: str) -> Image:
    """Unpack a release's chart, examples and source from git history, and return its operator's image."""
    target = HOME / release
    if not target.exists():
        with tempfile.TemporaryDirectory(dir=HOME) as scratch:
            archive, tree = Path(scratch, "release.tar"), Path(scratch, "tree")
            subprocess.run(["git", "-C", str(ROOT), "archive", "--output", str(archive), release], check=True)
            shutil.unpack_archive(archive, tree)
            tree.rename(target)
    return Image(f"moorage:{release}", target / "deploy/images/moorage/Containerfile", target)


def export(builder: Builder, tag: str) -> Path:
    """Write the image as an archive named after its tag and ID, unless that exists."""
    identifier = builder.run("inspect", "--type", "image", "--format", "{{.FromImageID}}", tag).strip()
    archive = HOME / "images" / f"{re.sub('[/:]', '-', tag)}-{identifier}.tar"
    if not archive.exists():
        partial = archive.with_suffix(".partial")
        partial.unlink(missing_ok=True)
        builder.run("push", tag, f"docker-archive:{partial}:{tag}")
        partial.rename(archive)
    return archive


def main() -> None:
    flags = os.environ.get("BUILD_FLAGS", "")
    builder = Builder("buildah", REGISTRY, BASE, tuple(flags.split()), python_base=PYTHON_BASE)
    names = ["moorage", "keystone-trixie"] if os.environ.get("LDAP") else list(images())
    for suite in sorted({images()[name].suite for name in names}):
        build_base(builder, suite)
    build_python_base(builder)

    make = ["make", "--no-print-directory", "-C", str(ROOT), "images", "ENGINE=buildah", f"IMAGES={' '.join(names)}"]
    bases = [f"BASE={BASE}", f"PYTHON_BASE={PYTHON_BASE}"]
    subprocess.run([*make, *bases, f"REGISTRY={REGISTRY}", f"BUILD_FLAGS={flags}"], check=True)

    print("building the images that only the tests use", flush=True)
    previous_operator = release_image(PREVIOUS_RELEASE)
    builder.build(previous_operator)
    tags = [builder.tag(image) for image in (*(images()[name] for name in names), previous_operator)]
    if "cinder" in names:
        stand_in = ROOT / "tests/cluster/nfs-image"
        nfs = Image("moorage-test/cinder-nfs:29.0.0", stand_in / "Containerfile", stand_in)
        Builder("buildah", REGISTRY, builder.tag(images()["cinder"]), builder.flags).build(nfs)
        tags.append(builder.tag(nfs))

    if os.environ.get("CLUSTER_KUBECONFIG"):
        for tag in tags:
            builder.run("push", tag)
        return
    pause = "localhost/moorage-test/pause:1"
    catatonit = Path(shutil.which("catatonit") or "catatonit").resolve()
    add_layer(builder, "scratch", pause, catatonit, "/pause", "--entrypoint", '["/pause","-P"]', "--user", "65535")
    (HOME / "images").mkdir(exist_ok=True)
    current = {export(builder, tag) for tag in (*tags, pause)}
    for stale in set((HOME / "images").iterdir()) - current:
        stale.unlink()


if __name__ == "__main__":
    try:
        main()
    except subprocess.CalledProcessError as failure:
        sys.exit(explain(failure))
