"""Variants of the built-in Cinder image. Each is a hard-linked copy in the image cache, which takes seconds."""

import asyncio
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from uv import find_uv_bin

from moorage import cinder
from moorage.app.machine.run import IMAGES
from moorage.node.images.recipe import load
from moorage.node.images.store import ImageStore, default_cache

NAME = "moorage/cinder"
PREVIOUS, CURRENT, WITHOUT_CEPH = "28.0.0", "29.0.0", "29.0.0-without-ceph"
_BUILT_IN = Path(cinder.__file__).parent / "image"
_PREVIOUS_WHEEL = (
    f"cinder=={PREVIOUS}"
    " --hash=sha256:1cd127a4618327e1d23b21b98d623f9c4670326b929d7d84b07e906d19ffbe24"
    " --hash=sha256:8b3326ec6dd2b5e34b73d39f6142a3e4908a7afe14974b651e4686dac8a1a12f"
)


def _install_previous(root):
    """The libraries stay. Cinder 28 needs further ones only for backups to S3 and Google Cloud."""
    site = root / "usr/local/lib/python3/dist-packages"
    for folder in (site / "cinder", site / f"cinder-{CURRENT}.dist-info", site / "etc/cinder"):
        shutil.rmtree(folder)

    install = [find_uv_bin(), "pip", "install", "--target", site, "--python", sys.executable, "--no-config"]
    subprocess.run([*install, "--no-deps", "--require-hashes", "-r", "-"], input=_PREVIOUS_WHEEL, text=True, check=True)
    python = ["bwrap", "--bind", root, "/", "--chdir", "/", "/usr/bin/python3"]
    subprocess.run([*python, "-m", "compileall", "-q", "-x", "/tests/", site.relative_to(root) / "cinder"], check=True)


def _remove_ceph(root):
    for name in ("rados", "rbd"):
        [module] = root.glob(f"usr/lib/python3/dist-packages/{name}.*.so")
        module.unlink()


def variant(folder, tag):
    """Write the recipe for `moorage up --image` to `folder/tag`, and return the root of its image."""
    source = load(_BUILT_IN).file.python.source.path
    text = (_BUILT_IN / "image.toml").read_text().replace(str(source), str(_BUILT_IN / source))
    # The extra file gives it a digest that no real build has.
    text = text.replace(f'tag = "{CURRENT}"', f'tag = "{tag}"')
    text = text.replace("[files]", '[files]\n"/etc/test-variant" = "1"')
    shutil.copytree(_BUILT_IN, folder / tag)
    (folder / tag / "image.toml").write_text(text)

    root = default_cache() / load(folder / tag).folder_name / "root"
    if root.is_dir():
        return root

    built_in = asyncio.run(ImageStore(IMAGES, default_cache(), print).prepare(NAME))
    root.parent.mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory(dir=root.parent) as work:
        copy = Path(work) / "root"
        subprocess.run(["cp", "--archive", "--link", built_in.root, copy], check=True)
        {PREVIOUS: _install_previous, WITHOUT_CEPH: _remove_ceph}[tag](copy)
        copy.rename(root)
    return root
