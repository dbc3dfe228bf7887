"""Run programs of another Debian suite, from a tree that is built and cached like an image."""

import asyncio
import json
import tempfile
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from pathlib import Path

from moorage.demo.servers.ports import children
from moorage.demo.servers.process import Command, Process
from moorage.node.images.store import ImageStore, Recipe, default_cache


@dataclass(frozen=True)
class Suite:
    """Programs see the tree's /usr and /etc. They share all other files, the network and process IDs with the host."""

    name: str
    packages: tuple[str, ...]

    async def build(self) -> Path:
        """Return the tree, which takes a few minutes if it is not cached."""
        with tempfile.TemporaryDirectory() as folder:
            recipe = self._write_recipe(Path(folder))
            image = await ImageStore([recipe], default_cache(), lambda _: None).prepare(recipe.names[0])
            return image.root

    def argv(self, *argv: str | Path) -> list[str]:
        """The command line of a short-lived program, for `subprocess.run`."""
        return [*self._sandbox(), "--die-with-parent", "--", *map(str, argv)]

    def start(self, command: Command) -> Process:
        """Start a server. The result's `pid` is the server's own, because bubblewrap forwards no signals."""
        process = replace(command, argv=[*self._sandbox(), "--", *command.argv]).start()
        process.wait_until(lambda: bool(children(process.pid)))
        process.inner_pid = next(iter(children(process.pid)), None)
        return process

    def _write_recipe(self, folder: Path) -> Recipe:
        image = f"debian-{self.name}"
        fields = {"name": image, "tag": "latest", "suite": self.name, "packages": sorted(self.packages)}
        lines = [f"{key} = {json.dumps(value)}" for key, value in fields.items()]
        mount_point = r'files."/etc/hosts" = "127.0.0.1 localhost\n"'

        (folder / "image.toml").write_text("\n".join([*lines, mount_point]))
        return Recipe((image,), folder)

    def _sandbox(self) -> list[str]:
        with ThreadPoolExecutor(1) as thread:  # the caller may be inside an event loop
            root = thread.submit(asyncio.run, self.build()).result()

        mounts = {"/usr": root / "usr", "/etc": root / "etc", "/etc/hosts": Path("/etc/hosts")}
        options = [word for target, source in mounts.items() for word in ("--ro-bind", str(source), target)]
        return ["bwrap", "--dev-bind", "/", "/", *options]
