"""A real Keystone 30 under uWSGI, run from the local image in a bubblewrap sandbox, without a node or API server.

A missing image is built with mmdebstrap, which takes a minute. Reusing a directory restarts the same Keystone.
Another release runs in the same image, with its Python packages mounted over the image's.
"""

import asyncio
import base64
import contextlib
import fcntl
import hashlib
import os
import shutil
import signal
import sqlite3
import subprocess
import tempfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from tests.allocator import HUGE_PAGES
from tests.real.http_probe import probe
from tests.real.ports import children, free_port
from tests.real.process import Command, Process, running

import moorage.keystone.service
from moorage.node.images.rootfs import RootFs
from moorage.node.images.store import ImageStore, Recipe, default_cache

PASSWORD = "admin-password"
URL = "http://keystone.example.test/v3"
"""The endpoint in the cached database, which each copy replaces."""
RECIPE = Path(moorage.keystone.service.__file__).with_name("image")
PACKAGES = "/usr/local/lib/python3/dist-packages"
APPLICATION = "keystone.wsgi.api:application"
OLDER_APPLICATION = "keystone.server.wsgi:initialize_public_application()"

CONF = """\
[DEFAULT]
use_stderr = true
[database]
connection = sqlite:////var/lib/keystone/keystone.db
[token]
provider = fernet
[cache]
enabled = true
backend = dogpile.cache.memory
[identity]
password_hash_rounds = 4
domain_specific_drivers_enabled = true
domain_config_dir = /etc/keystone/domains
[oslo_policy]
enforce_scope = true
enforce_new_defaults = true
"""


@dataclass(frozen=True)
class Keystone:
    """A running Keystone. `url` ends in /v3, and `admin` of the domain `Default` has the password PASSWORD."""

    url: str
    folder: Path
    process: Process
    packages: Path | None = None

    @property
    def domains(self) -> Path:
        """Its domain_config_dir: `keystone.<domain>.conf` files, read by each worker at its first identity call."""
        return self.folder / "etc" / "domains"

    @property
    def socket(self) -> Path:
        """The additional Unix socket for a sidecar."""
        return self.folder / "run" / "keystone.sock"

    def reload(self) -> None:
        """Restart the workers to reread the domain files, and wait until only new ones serve."""
        master = children(self.process.pid)[0]
        before = set(children(master))
        os.kill(master, signal.SIGHUP)
        self.process.wait_until(lambda: not before & set(children(master)) and _responds(self.url), limit=120)


def image(packages: Path | None = None) -> RootFs:
    """The root filesystem of Keystone's image, or the one for an older release's `packages`. It is built on first use."""
    # Older releases need modules that Python 3.13 has removed.
    recipe = RECIPE.parents[2] / "app/images/keystone" if packages else RECIPE
    store = ImageStore((Recipe(("moorage/keystone",), recipe),), default_cache(), report_progress=print)
    with ThreadPoolExecutor(1) as executor:  # a test's own loop may be running here
        return executor.submit(asyncio.run, store.prepare("moorage/keystone")).result()


def sandbox(root: RootFs, folder: Path, packages: Path | None = None) -> list[str]:
    binds = [
        *("--ro-bind", str(root.root), "/", "--proc", "/proc", "--dev", "/dev", "--tmpfs", "/tmp", "--tmpfs", "/run"),
        *("--bind", str(folder / "etc"), "/etc/keystone", "--bind", str(folder / "state"), "/var/lib/keystone"),
        *("--dir", "/run/keystone", "--bind", str(folder / "run"), "/run/keystone"),
        *("--unshare-user", "--uid", str(root.uid), "--gid", str(root.gid)),
        *("--unshare-pid", "--unshare-ipc", "--die-with-parent", "--new-session", "--as-pid-1", "--clearenv"),
    ]
    if packages:
        binds += ["--ro-bind", str(packages), PACKAGES]
    environment = {"PATH": "/usr/local/bin:/usr/bin:/bin"} | dict(root.environment)
    if (root.root / "usr/bin/python3.13").exists():
        environment |= HUGE_PAGES
    for name, value in environment.items():
        binds += ["--setenv", name, value]
    return ["bwrap", *binds, "--chdir", "/var/lib/keystone"]


def prepare(folder: Path, conf: str) -> None:
    """Create the directories, the configuration and any missing keys."""
    for part in ("etc/domains", "etc/fernet-keys", "etc/credential-keys", "state", "run"):
        (folder / part).mkdir(parents=True, exist_ok=True)
    (folder / "etc" / "keystone.conf").write_text(CONF + conf)
    for repository in ("fernet-keys", "credential-keys"):
        for index in ("0", "1"):
            key = folder / "etc" / repository / index
            if not key.exists():
                key.write_bytes(base64.urlsafe_b64encode(os.urandom(32)))


def _database(root: RootFs, folder: Path, url: str, packages: Path | None = None) -> None:
    """Copy a cached database that is migrated and bootstrapped, and set its endpoints to `url`."""
    state = folder / "state" / "keystone.db"
    if state.exists():
        return
    words = ["bootstrap", "--bootstrap-password", PASSWORD, "--bootstrap-public-url", URL]
    words += ["--bootstrap-region-id", "RegionOne"]
    digest = hashlib.sha256("\n".join([CONF, f"{root.root}{packages or ''}", *words]).encode()).hexdigest()[:12]
    kept = default_cache().with_name(f"keystone-{digest}.db")
    with kept.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not kept.exists():
            with tempfile.TemporaryDirectory(dir=kept.parent, prefix=".keystone-") as name:
                bwrap = sandbox(root, Path(name), packages)
                prepare(Path(name), "")
                for command in (["db_sync"], words):
                    subprocess.run([*bwrap, "keystone-manage", *command], check=True, capture_output=True)
                (Path(name) / "state" / "keystone.db").rename(kept)
    shutil.copyfile(kept, state)
    with contextlib.closing(sqlite3.connect(state)) as database, database:
        if packages:  # older releases leave read transactions open, which would otherwise block every write
            database.execute("PRAGMA journal_mode = WAL")
        database.execute("UPDATE endpoint SET url = ?", (url,))


def _responds(url: str) -> bool:
    status, _ = probe(url, timeout=10)
    return status == 200


@contextmanager
def keystone(
    folder: Path,
    *,
    workers: int = 1,
    conf: str = "",
    longest: int = 600,
    public: Path | None = None,
    packages: Path | None = None,
    hosts: Path | None = None,
    **environment: str,
) -> Iterator[Keystone]:
    """Serve a Keystone from `folder`. Put domain files in `<folder>/etc/domains` first, or call `reload`.

    `longest` is the request timeout in seconds. `public` is a CA directory that replaces the image's. `conf` adds lines
    to keystone.conf, including section headers. Files that they name belong in `<folder>/etc`. `packages` is a
    directory with another release of Keystone and its dependencies. `hosts` is a file that replaces /etc/hosts.
    """
    folder.mkdir(parents=True, exist_ok=True)
    root, port = image(packages), free_port()
    url = f"http://127.0.0.1:{port}/v3"
    bwrap = sandbox(root, folder, packages)
    prepare(folder, conf)
    _database(root, folder, url, packages)
    application = OLDER_APPLICATION if packages and not (packages / "keystone/wsgi").exists() else APPLICATION
    uwsgi = [
        *("uwsgi", "--http-socket", f"127.0.0.1:{port}", "--module", application),
        *("--http-socket", "/run/keystone/keystone.sock", "--chmod-socket=660"),
        *("--master", "--processes", str(workers), "--enable-threads", "--lazy-apps", "--need-app"),
        *("--buffer-size", "65535", "--add-header", "Connection: close", "--die-on-term", "--disable-logging"),
        *("--harakiri", str(longest)),
    ]
    if public is not None:
        bwrap += ["--ro-bind", str(public), "/etc/ssl/certs"]
    if hosts is not None:
        bwrap += ["--ro-bind", str(hosts), "/etc/hosts"]
    for name, value in environment.items():
        bwrap += ["--setenv", name, value]
    command = Command("keystone", [*bwrap, *uwsgi], folder)
    with running(command, port=port, ready=lambda: _responds(url), limit=120) as process:
        yield Keystone(url, folder, process, packages)


def manage(real: Keystone, *words: str) -> list[str]:
    """The command line of `keystone-manage` beside the server, on its files and database."""
    return [*sandbox(image(real.packages), real.folder, real.packages), "keystone-manage", *words]
