"""Run a service's API under uWSGI, and stop it without losing requests.

uWSGI drops queued requests when it stops, so a preStop hook first waits for endpoints to drain and then for open
connections to finish. A node that sets POD_DRAINED has already removed the endpoint, which skips the first wait.
"""

import re
from typing import Final

from moorage.openstack.profile import ServiceProfile
from moorage.openstack.types import Deployment, Uwsgi

from .listening import listening

DEFAULT_HARAKIRI: Final = 60
"""Request timeout in seconds. Without one, a hanging backend (such as an ldaps handshake) blocks a worker forever."""
WORKER_GRACE_SECONDS: Final = 2
"""Seconds that uWSGI workers get after SIGTERM. The same amount is kept in reserve."""
_PYTHON: Final = ("python3", "-I", "-S", "-c")
_PAUSE: Final = """\
import errno, fcntl, os, socket, sys, time
pause, limit = map(float, sys.argv[1:3])
time.sleep(0 if os.environ.get("POD_DRAINED") else pause)
end = time.monotonic() + limit
"""
_WAIT_FOR_CONNECTIONS: Final = """\
address = os.environ["POD_IP"]
family, table = (socket.AF_INET6, "tcp6") if ":" in address else (socket.AF_INET, "tcp")
raw = socket.inet_pton(family, address)
words = [int.from_bytes(raw[at : at + 4], sys.byteorder) for at in range(0, len(raw), 4)]
here = "".join(map("{:08X}".format, words)) + f":{int(sys.argv[3]):04X}"
def asked():
    with open(f"/proc/net/{table}") as rows:
        return any(cells[1] == here and cells[3] in ("01", "08") for cells in map(str.split, rows))
while asked() and time.monotonic() < end:
    time.sleep(0.1)
"""
"""Waits while the port has connections in ESTABLISHED or CLOSE_WAIT, including queued ones."""
_LOG_FORMAT: Final = '[%(ltime)] "%(method) %(uri) %(proto)" %(status) %(size) %(msecs)ms'


def command(profile: ServiceProfile, server: Uwsgi, pods: Deployment, *, socket: str = "") -> list[str]:
    """Build the server's command. It listens on the profile's port, or only on a Unix socket behind a proxy."""
    client = "%(var.HTTP_X_FORWARDED_FOR)" if socket else "%(addr)"
    argv = [
        "uwsgi",
        *(["--http-socket", socket, "--chmod-socket=660"] if socket else []),
        "--module",
        profile.wsgi_module,
    ]
    argv += ["--master", "--lazy-apps", "--need-app", "--enable-threads", "--buffer-size", "65535"]
    argv += ["--processes", str(server.processes), "--threads", str(server.threads)]
    if server.processes > 1 and profile.preload_module:
        argv += ["--shared-import", profile.preload_module]
    if server.processes > 1:
        # When one worker cannot load, the others get SIGINT. Their tracebacks would hide the cause in the log's tail.
        argv += ["--hook-pre-app", "unix_signal:2 _exit"]
    argv += ["--hook-master-start", "unix_signal:15 gracefully_kill_them_all"]  # die-on-term would drop requests
    argv += ["--skip-atexit-teardown"]  # Python's teardown hangs until the worker is killed
    argv += ["--worker-reload-mercy", str(min(WORKER_GRACE_SECONDS, max(1, pods.grace - pods.pre_stop)))]
    argv += ["--log-master", "--log-format", f"{client} {_LOG_FORMAT}", "--add-header", "Connection: close"]
    argv += ["--log-master-bufsize", "262144"]  # the default cuts a traceback at 8 kB
    # A uWSGI built without PCRE exits on --log-drain, but ignores it in this form.
    argv += ["--set", f"log-drain={_successful_probe(profile)}"]
    argv += ["--harakiri", str(server.harakiri or DEFAULT_HARAKIRI)]
    argv += [f"--pyargv=--config-dir={profile.config_dir}"]
    return argv if socket else listening(argv, f'--http-socket "$POD_IP:{profile.port}"')


def _successful_probe(profile: ServiceProfile) -> str:
    """Match the whole access line. No header counts, because a client could send it to hide any request."""
    expected = {profile.health_path: 200, profile.database_check_path: 404}
    probes = [rf'GET {re.escape(path)} HTTP/1\.[01]" {status}' for path, status in expected.items() if path]
    if profile.write_check_path:
        probes.append(rf'DELETE {re.escape(profile.write_check_path)}\w+ HTTP/1\.[01]" 404')

    return rf'^\S+ \[[^]]+\] "(?:{"|".join(probes)}) \d+ \d+ms$'


def memory_mib(profile: ServiceProfile, processes: int) -> int:
    """Return the least memory that the server needs once each worker has handled requests."""
    return profile.base_mib + processes * profile.worker_mib + (profile.preload_mib if processes > 1 else 0)


def drain_hook(pods: Deployment, port: int, wait_script: str = _WAIT_FOR_CONNECTIONS) -> list[str]:
    """Build the preStop command.

    `wait_script` runs after the pause, and must finish by the time in its variable `end`.
    """
    limit = max(0, pods.grace - pods.pre_stop - 2 * WORKER_GRACE_SECONDS)
    return [*_PYTHON, _PAUSE + wait_script, str(pods.pre_stop), str(limit), str(port)]
