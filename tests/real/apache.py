"""Check that Apache with the OIDC and SAML modules accepts the rendered files, and see what it forwards.

A backend on a Unix socket echoes the requests it receives. tests/e2e/federation/sidecar.py runs the full sidecar.
"""

import json
import socket
import subprocess
import threading
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from tests.e2e.federation.sidecar import CONFIG, sandbox
from tests.real.unprivileged import program

HTTPD = Path("/usr/sbin/apache2")


@dataclass
class Echo:
    """A backend on a Unix socket. `requests` has the request line and the headers of everything it received."""

    path: Path
    requests: list[tuple[str, tuple[tuple[str, str], ...]]] = field(default_factory=list)

    def last_headers(self, *starts: str) -> dict[str, str]:
        """The last request's headers under their WSGI names, filtered by prefix."""
        _, headers = self.requests[-1]
        found = {f"HTTP_{name.upper().replace('-', '_')}": value for name, value in headers}
        return {name: value for name, value in found.items() if not starts or name.startswith(starts)}


@contextmanager
def echo(path: Path) -> Iterator[Echo]:
    instance = Echo(path)
    with socket.socket(socket.AF_UNIX) as server:
        server.bind(str(path))
        path.chmod(0o666)
        server.listen(64)
        thread = threading.Thread(target=_serve, args=(server, instance), daemon=True)
        thread.start()
        try:
            yield instance
        finally:
            server.shutdown(socket.SHUT_RDWR)
            thread.join()


def _serve(server: socket.socket, instance: Echo) -> None:
    while True:
        try:
            connection, _ = server.accept()
        except OSError:
            return
        with connection, suppress(OSError):
            _answer(connection, instance)


def _answer(connection: socket.socket, instance: Echo) -> None:
    data = b""
    while b"\r\n\r\n" not in data:
        more = connection.recv(65536)
        if not more:
            return
        data += more
    line, *lines = data.partition(b"\r\n\r\n")[0].decode("latin-1").split("\r\n")
    headers = tuple((name, value) for name, _, value in (item.partition(": ") for item in lines))
    instance.requests.append((line, headers))
    body = json.dumps({"line": line, "headers": headers}).encode()
    head = (
        f"HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: {len(body)}\r\nConnection: close\r\n\r\n"
    )
    connection.sendall(head.encode() + body)


def write_files(folder: Path, files: Mapping[str, bytes]) -> None:
    """Write the sidecar's files, by relative path, into the directory that the sandbox mounts."""
    for name, content in files.items():
        path = folder / "files" / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content)


def run_apache(folder: Path, *words: str, address: str = "127.0.0.1") -> subprocess.CompletedProcess[str]:
    """Run the program with these arguments on the files in `folder`, and return its output."""
    run = folder / "run"
    run.mkdir(exist_ok=True)
    argv = [*sandbox(folder, run, address), program(HTTPD, "apache2-bin"), "-f", f"{CONFIG}/httpd-base.conf", *words]
    return subprocess.run(argv, capture_output=True, text=True, timeout=120, check=False)


def syntax_errors(folder: Path, files: Mapping[str, bytes], defines: Sequence[str] = ()) -> list[str]:
    """The output of `apache2 -t`, apart from "Syntax OK"."""
    write_files(folder, files)
    found = run_apache(folder, "-t", *(word for name in defines for word in ("-D", name)))
    output = [line for line in (found.stdout + found.stderr).splitlines() if line != "Syntax OK"]
    return output if output or found.returncode == 0 else ["apache2 failed without output"]


def directives(folder: Path, files: Mapping[str, bytes]) -> frozenset[str]:
    """Names of all directives that the loaded modules know."""
    write_files(folder, files)
    lines = run_apache(folder, "-L").stdout.splitlines()
    names = (line.split(" ")[0].strip("<>") for line in lines if line[:1].strip())
    return frozenset(name for name in names if name)


def files_by_path(files: Mapping[str, bytes], mounts: Sequence[Any]) -> dict[str, bytes]:
    """Files by their path below the sidecar's folder."""
    return {mount.path: files[mount.key] for mount in mounts}
