"""An unmodified Horizon from a cached environment, with a `local` folder of its own."""

import os
import signal
import subprocess
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path

from tests.real import environments
from tests.real.certificates import Authority
from tests.real.ports import free_port
from tests.real.process import Command, running

LOCK = environments.ROOT / "locks" / "horizon.txt"
SETTINGS = """\
ALLOWED_HOSTS = ["*"]
SECRET_KEY = "only-for-tests"
CACHES = {{"default": {{"BACKEND": "django.core.cache.backends.locmem.LocMemCache"}}}}
AVAILABLE_THEMES = [("default", "Default", "themes/default")]
STATIC_ROOT = {static!r}
COMPRESS_OFFLINE = True
OPENSTACK_KEYSTONE_URL = {keystone_url!r}
"""
APPLICATION = """\
from django.contrib.staticfiles.handlers import StaticFilesHandler
from django.core.wsgi import get_wsgi_application
application = StaticFilesHandler(get_wsgi_application())
"""


def environment(lock: Path = LOCK) -> Path:
    return environments.environment(lock, _compress_static_files)


def _compress_static_files(venv: Path) -> None:
    variables = _create_site(venv / "build", venv, "http://keystone.invalid/v3", {})
    for command in (("collectstatic", "--noinput", "--link"), ("compress", "--force")):
        subprocess.run([venv / "bin" / "django-admin", *command], env=variables, check=True, capture_output=True)


def _create_site(folder: Path, venv: Path, keystone_url: str, files: Mapping[str, str]) -> dict[str, str]:
    """Mirror the package with links, because Horizon reads `local` from beside its own settings."""
    [installed] = venv.glob("lib/python*/site-packages/openstack_dashboard")
    package = folder / "openstack_dashboard"
    package.mkdir(parents=True)
    for entry in installed.iterdir():
        if entry.name not in ("local", "__pycache__"):
            (package / entry.name).symlink_to(entry)
    settings = SETTINGS.format(static=str(venv / "static"), keystone_url=keystone_url)
    for name, text in {"__init__.py": "", "enabled/__init__.py": "", "local_settings.py": settings, **files}.items():
        (package / "local" / name).parent.mkdir(parents=True, exist_ok=True)
        (package / "local" / name).write_text(text)
    return {
        "PATH": os.defpath,
        "HOME": str(folder),
        "PYTHONPATH": str(folder),
        "DJANGO_SETTINGS_MODULE": "openstack_dashboard.settings",
    }


@contextmanager
def horizon(
    folder: Path,
    keystone_url: str,
    files: Mapping[str, str],
    *,
    host: str = "127.0.0.1",
    port: int = 0,
    authority: Authority | None = None,
    lock: Path = LOCK,
) -> Iterator[str]:
    """Serve Horizon, with TLS if `authority` is given, and yield its URL.

    `files` go into its `local` folder, with names such as `local_settings.d/_50_login.py`. Python packages in
    `folder` can be imported.
    """
    venv, port = environment(lock), port or free_port()
    variables = _create_site(folder, venv, keystone_url, files)
    (folder / "application.py").write_text(APPLICATION)
    argv = [str(venv / "bin" / "gunicorn"), "--bind", f"{host}:{port}", "--preload", "--threads", "8"]
    argv.append("--forwarded-allow-ips=")  # like mod_wsgi, leave X-Forwarded-Proto to Horizon's settings
    argv.append("--graceful-timeout=1")  # or a worker with an open connection outlives its killed master
    if authority:
        certificate, key = authority.issue(folder, "horizon", (host,))
        argv += ["--certfile", str(certificate), "--keyfile", str(key)]
    command = Command("horizon", [*argv, "application:application"], folder, variables, signal.SIGINT)
    with running(command, port=port, limit=180):
        yield f"{'https' if authority else 'http'}://{host}:{port}"
