#!/usr/bin/env python3
"""Let unmodified OpenStack clients log in with a workload's short-lived token.

A client reads its secret once, but a workload's token expires within minutes. So the client gets a random local
secret, and logs in at this agent on 127.0.0.1. The agent repeats each login at the cloud with the current token.
It caches nothing and carries no API traffic.

This file needs only the standard library of Python 3.8 or later, so that a CI job can download and run it.
"""

from __future__ import annotations

import argparse
import base64
import hmac
import http.client
import http.server
import io
import json
import logging
import os
import re
import secrets
import shlex
import signal
import socket
import socketserver
import ssl
import stat
import subprocess
import sys
import tempfile
import threading
import time
import urllib.error
import urllib.parse
import urllib.request
from pathlib import Path
from typing import Any, Callable, NamedTuple, NoReturn

__version__ = "0.9.0"

LOOPBACK = "127.0.0.1"
CLOUD_NAME = "workload"
AUTH_TYPE = "v3applicationcredential"
TOKENS_PATH = "/v3/auth/tokens"

MAX_TOKEN_SIZE = 16 * 1024
MAX_REQUEST_SIZE = 64 * 1024
MAX_RESPONSE_SIZE = 1024 * 1024
MAX_CA_SIZE = 16 * 1024 * 1024
MAX_CONNECTIONS = 16
REQUEST_TIMEOUT = 10
PARTIAL_CHAIN = 0x80000  # ssl.VERIFY_X509_PARTIAL_CHAIN, which Python 3.9 lacks
UPSTREAM_TIMEOUT = 20

RETRY_SECONDS = 40  # with one more attempt, this fits the minute after which clients commonly give up
FIRST_RETRY_DELAY = 0.25
MAX_RETRY_DELAY = 4
TEMPORARY_STATUSES = (408, 429, 500, 502, 503, 504)

# The service's rules. The agent uses them only to explain a refusal.
CLOCK_SKEW = 60
DEFAULT_MAX_LIFETIME = 3600

# As with env and timeout. Low codes belong to the command: for `tofu plan`, 2 can mean success.
EXIT_FAILED = 125
EXIT_NOT_EXECUTABLE = 126
EXIT_NOT_FOUND = 127

RELAYED_HEADERS = ("X-Subject-Token", "Retry-After", "X-OpenStack-Request-ID")
KEPT_VARIABLES = re.compile(r"OS_(CACERT|REGION_NAME|INTERFACE|ENDPOINT_TYPE|\w+_API_VERSION)")

log = logging.getLogger("moorage-agent")


class AgentError(Exception):
    """A failure whose message holds no secret. A client that is waiting for a response gets `status`."""

    def __init__(self, message: str, status: int = 503) -> None:
        super().__init__(message)
        self.status = status


class TemporaryError(AgentError):
    """A failure that a later attempt may not meet."""

    def __init__(self, message: str, retry_after: int = 0) -> None:
        super().__init__(message)
        self.retry_after = retry_after


# Outgoing requests


class Response(NamedTuple):
    status: int
    body: bytes
    headers: dict[str, str]

    @classmethod
    def error(cls, status: int, message: str) -> Response:
        """Use Keystone's format, so that clients show the message."""
        error = {"code": status, "title": http.client.responses[status], "message": message}
        return cls(status, json.dumps({"error": error}).encode(), {})

    @property
    def message(self) -> str:
        return str(lookup(parse_json(self.body), "error", "message") or "the response gives no reason")

    @property
    def is_identity_error(self) -> bool:
        """Whether the delegation service or Keystone wrote this error, about a path that it knows."""
        error = lookup(parse_json(self.body), "error")
        return lookup(error, "title") is not None and lookup(error, "error") != "unknown_operation"

    @property
    def retry_after(self) -> int:
        seconds = self.headers.get("Retry-After", "")
        return int(seconds) if re.fullmatch(r"[0-9]{1,9}", seconds) else 0


class Backoff:
    """Growing pauses before a deadline. They vary, so that the agents of a cluster do not all return at once."""

    def __init__(self, seconds: int) -> None:
        self._deadline = time.monotonic() + seconds
        self._delay = FIRST_RETRY_DELAY

    def wait(self, cause: str, at_least: int) -> bool:
        """Return False, without waiting, if there is no time for another attempt."""
        remaining = self._deadline - time.monotonic()
        if at_least >= remaining:
            return False

        pause = min(at_least + self._delay * secrets.SystemRandom().uniform(0.5, 1), remaining)
        self._delay = min(2 * self._delay, MAX_RETRY_DELAY)

        log.warning("%s. Retrying in %.1f seconds", cause, pause)
        time.sleep(pause)
        return True


def with_retries(attempt: Callable[[], Response], seconds: int) -> Response:
    """Repeat after temporary failures, because OpenTofu and Cinder CSI give up at their first failed login."""
    backoff = Backoff(seconds)
    while True:
        try:
            response = attempt()
        except TemporaryError as error:
            if backoff.wait(str(error), error.retry_after):
                continue
            raise

        if response.status not in TEMPORARY_STATUSES:
            return response
        if not backoff.wait(f"the cloud responded with status {response.status}", response.retry_after):
            return response


class Upstream:
    """Sends requests to one server. It verifies certificates, honors `https_proxy` and follows no redirect."""

    def __init__(self, url: str, setting: str, ca_setting: str, ca_file: str | None = None) -> None:
        parts = split_url(url, setting)
        self.host = parts.netloc
        self._ca_setting = ca_setting

        # Unlike `build_opener`, this adds no handler for redirects, and returns error responses.
        self._opener = urllib.request.OpenerDirector()
        self._opener.addheaders = [("User-Agent", f"moorage-agent/{__version__}"), ("Accept", "application/json")]
        if parts.scheme == "https":
            self._opener.add_handler(urllib.request.ProxyHandler())
            self._opener.add_handler(urllib.request.HTTPSHandler(context=tls_context(ca_file)))
        else:
            self._opener.add_handler(urllib.request.HTTPHandler())  # a proxy could read these requests

    def send(self, url: str, headers: dict[str, str], body: bytes | None = None) -> Response:
        request = urllib.request.Request(url, body, headers)  # noqa: S310 (the opener knows only HTTP and HTTPS)
        try:
            with self._opener.open(request, timeout=UPSTREAM_TIMEOUT) as response:
                content = response.read(MAX_RESPONSE_SIZE + 1)
        except (OSError, ValueError, http.client.HTTPException) as error:
            raise self._failure(error) from None

        if 300 <= response.status < 400:
            raise AgentError(f"{self.host} responded with a redirect, which the agent does not follow", 502)
        if len(content) > MAX_RESPONSE_SIZE:
            raise AgentError(f"{self.host} responded with more than {MAX_RESPONSE_SIZE} bytes", 502)
        if response.length:
            raise TemporaryError(f"{self.host} closed the connection before the end of its response")

        relayed = {name: response.headers[name] for name in RELAYED_HEADERS if name in response.headers}
        return Response(response.status, content, relayed)

    def _failure(self, error: Exception) -> AgentError:
        cause = error.reason if isinstance(error, urllib.error.URLError) else error
        prefix = f"cannot reach {self.host}"

        if isinstance(cause, ssl.SSLCertVerificationError):
            fix = f"For a private CA, set {self._ca_setting}"
            return AgentError(f"{prefix}: its certificate is not trusted ({cause.verify_message}). {fix}")
        if isinstance(cause, (OSError, http.client.IncompleteRead)):
            return TemporaryError(f"{prefix}: {cause}")

        # Other errors can quote a header or a proxy's password.
        return AgentError(f"{prefix}: {type(cause).__name__}")


def split_url(url: str, setting: str) -> urllib.parse.SplitResult:
    """Refuse a URL to which a token cannot be sent safely. Errors do not repeat it, as it may hold a password."""
    if not re.fullmatch(r"https?://([\w.-]+|\[[0-9a-fA-F:]+\])(:\d{1,5})?([/?][!-~]*)?", url, re.ASCII):
        raise AgentError(f"{setting}: must look like https://HOST/PATH, with no user name or spaces")

    parts = urllib.parse.urlsplit(url)
    if parts.scheme == "http" and parts.hostname not in (LOOPBACK, "::1", "localhost"):
        raise AgentError(f"{setting}: must use https, because a token is sent to it")
    return parts


def check_ca_size(ca_file: str | None) -> None:
    if ca_file and os.path.isfile(ca_file) and os.path.getsize(ca_file) > MAX_CA_SIZE:
        raise AgentError(f"OS_CACERT: {ca_file} is larger than 16 MiB. Name a file of PEM certificates")


def tls_context(ca_file: str | None) -> ssl.SSLContext:
    try:
        context = ssl.create_default_context(cafile=ca_file)
    except OSError as error:
        raise AgentError(f"OS_CACERT: {ca_file} must be a readable file of PEM certificates ({error})") from None

    # Accept the CAs that curl accepts. Python's defaults for both flags changed in 3.13.
    context.verify_flags |= PARTIAL_CHAIN
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    return context


def parse_json(content: bytes) -> Any:
    """Return None for anything but JSON."""
    try:
        return json.loads(content)
    except (ValueError, RecursionError):
        return None


def lookup(value: Any, *path: str) -> Any:
    for name in path:
        value = value.get(name) if isinstance(value, dict) else None
    return value


# The workload's token


def file_source(path: Path) -> Callable[[], str]:
    def read() -> str:
        try:
            with path.open("rb") as file:  # opened each time, because the kubelet replaces the file
                return file.read(MAX_TOKEN_SIZE + 1).decode("ascii", "replace")
        except OSError as error:
            # The path is left out, in case the token itself was given by mistake.
            raise AgentError(f"--token-file: cannot read the file: {error.strerror}") from None

    return read


def github_source(audience: str) -> Callable[[], str]:
    url = os.environ.get("ACTIONS_ID_TOKEN_REQUEST_URL")
    bearer = os.environ.get("ACTIONS_ID_TOKEN_REQUEST_TOKEN")
    if not url or not bearer:
        raise AgentError("--github: this job cannot request a token. Add `id-token: write` to its `permissions`")

    github = Upstream(url, "ACTIONS_ID_TOKEN_REQUEST_URL", "SSL_CERT_FILE")
    query = urllib.parse.urlencode({"audience": audience})
    token_url = f"{url}{'&' if '?' in url else '?'}{query}"

    def request() -> str:
        response = github.send(token_url, {"Authorization": f"Bearer {bearer}"})
        token = lookup(parse_json(response.body), "value")
        if response.status == 200 and isinstance(token, str):
            return token

        message = f"--github: {github.host} responded with status {response.status} and no token"
        if response.status in TEMPORARY_STATUSES:
            raise TemporaryError(message, response.retry_after)
        raise AgentError(message)

    return request


def read_claims(token: str) -> dict[str, Any]:
    """Decode the claims of a JWT. The signature is not verified: that is the service's job."""
    parts = re.fullmatch(r"[\w-]+\.([\w-]+)\.[\w-]+\s*", token, re.ASCII)
    try:
        claims = parse_json(base64.urlsafe_b64decode(parts[1] + "==")) if parts else None
    except ValueError:
        claims = None

    if not isinstance(claims, dict) or len(token) > MAX_TOKEN_SIZE:
        raise AgentError(f"the workload's token must be one signed JWT of at most {MAX_TOKEN_SIZE} bytes")
    return claims


def explain_refusal(claims: dict[str, Any], name: str, now: float) -> str:
    """Describe the likely cause of a refused login.

    The service itself gives a reason only if a grant matches the token.
    """
    times = [claims.get("iat"), claims.get("exp"), claims.get("nbf", 0)]
    numbers = [value for value in times if isinstance(value, (int, float)) and abs(value) < 2**53]
    if len(numbers) < len(times):
        return "The token needs the times iat and exp, as numbers"
    issued, expires, not_before = numbers

    if expires <= now - CLOCK_SKEW:
        return f"The token expired {now - expires:.0f} seconds ago. Check its renewal and this machine's clock"
    if max(issued, not_before) > now + CLOCK_SKEW:
        return "The token is not valid yet. Check the clocks of its issuer and this machine"
    if claims.get("event_name") == "pull_request_target":
        return "A workflow that pull_request_target started cannot log in. Use another event"

    advice = (
        f"Compare its issuer {claims.get('iss')!r}, its subject {claims.get('sub')!r}, its other claims and its key"
        f" with `openstack service grant check --workload {name} --token-file FILE`"
    )
    if expires - issued > DEFAULT_MAX_LIFETIME:
        return (
            f"The token lives for {expires - issued:.0f} seconds. Request at most {DEFAULT_MAX_LIFETIME}"
            f" (expirationSeconds in a pod), unless the cloud allows its issuer more. {advice}"
        )
    return f"The token's audience and times are right. Its grant may have been revoked. {advice}"


# The cloud


class Workload:
    """Logs in at the delegation service."""

    def __init__(
        self, url: str, token_file: Path | None, ca_file: str | None, retry_seconds: int = RETRY_SECONDS
    ) -> None:
        parts = re.fullmatch(r"([^?#]+)/v4/workloads/([\w.-]+)/([\w-]+)", url, re.ASCII)
        if not parts:
            raise AgentError("URL: must be https://HOST/v4/workloads/PROJECT_ID/NAME. Copy it from the grant")
        endpoint, project_id, self.name = parts.groups()

        self.url = url
        self.credential_id = f"workload.{project_id}.{self.name}"
        self._tokens_url = endpoint + TOKENS_PATH
        self._service = Upstream(endpoint, "URL", "OS_CACERT", ca_file)
        self._retry_seconds = retry_seconds
        # Without a token file, tokens come from GitHub.
        self._read_token = file_source(token_file) if token_file else github_source(url)

    def current_token(self) -> tuple[str, dict[str, Any]]:
        """Return the token and its claims."""
        token = self._read_token()
        claims = read_claims(token)

        # A token for another audience, such as a pod's default one, would let the cloud act as the workload there.
        audience = claims.get("aud")
        if audience not in (self.url, [self.url]):
            raise AgentError(f"the token was not sent, because its audience is {audience!r}. Set it to {self.url}", 401)
        return token.strip(), claims

    def log_in(self, query: str = "", scope: object = None) -> Response:
        return with_retries(lambda: self._log_in_once(query, scope), self._retry_seconds)

    def _log_in_once(self, query: str, scope: object) -> Response:
        token, claims = self.current_token()
        credential = {"id": self.credential_id, "secret": token}
        auth: dict[str, object] = {
            "identity": {"methods": ["application_credential"], "application_credential": credential}
        }
        if scope is not None:
            auth["scope"] = scope  # a client that asks for another project must be refused, not given this one

        body = json.dumps({"auth": auth}).encode()
        response = self._send(query, {"Content-Type": "application/json"}, body)

        if response.status == 401 and response.message.startswith("the workload's token was refused"):
            advice = explain_refusal(claims, self.name, time.time())
            raise AgentError(f"the cloud refused the token. {advice}. Its response: {response.message!r}", 401)
        return response

    def validate(self, query: str, headers: dict[str, str]) -> Response:
        """Forward a token validation request to the delegation service.

        gophercloud looks its token up where it logged in. The agent adds no credential of its own.
        """
        return with_retries(lambda: self._send(query, headers), self._retry_seconds)

    def _send(self, query: str, headers: dict[str, str], body: bytes | None = None) -> Response:
        """Treat a proxy's 404 as an outage. Clients would take it for a revoked token."""
        response = self._service.send(self._tokens_url + query, headers, body)

        if response.status == 404 and not response.is_identity_error:
            raise TemporaryError(f"{self._service.host} has no route to the delegation service (404). Check the URL")
        return response


# The endpoint for clients


class LimitedReader(io.RawIOBase):
    """Limits the size and the duration of a whole request, because every process on the host can connect."""

    def __init__(self, connection: socket.socket) -> None:
        self._connection = connection
        self._remaining = MAX_REQUEST_SIZE
        self._deadline = time.monotonic() + REQUEST_TIMEOUT

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        if self._remaining <= 0 or time.monotonic() > self._deadline:
            raise ConnectionAbortedError("the request is too large or too slow")

        count = self._connection.recv_into(buffer, min(len(buffer), self._remaining))
        self._remaining -= count
        return count


class Handler(http.server.BaseHTTPRequestHandler):
    """Serves one request per connection."""

    server: Server
    timeout = REQUEST_TIMEOUT

    def setup(self) -> None:
        super().setup()
        self.rfile.close()
        self.rfile = io.BufferedReader(LimitedReader(self.connection))

    def log_message(self, format: str, *args: Any) -> None:
        """Log no request line, because a client can put a secret in it."""

    def do_GET(self) -> None:
        self._serve({"/v3": self._show_version, TOKENS_PATH: self._validate})

    def do_POST(self) -> None:
        self._serve({TOKENS_PATH: self._log_in})

    def _serve(self, routes: dict[str, Callable[[str], Response]]) -> None:
        path, _, query = self.path.partition("?")
        route = routes.get(path.rstrip("/"))
        try:
            if route is None:
                response = Response.error(404, "the agent only logs in. Use the identity endpoint of the catalog")
            else:
                response = route("?nocatalog" if "nocatalog" in query else "")
        except AgentError as error:
            log.warning("%s", error)
            response = Response.error(error.status, str(error))

        self.send_response(response.status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(response.body)))
        self.send_header("Cache-Control", "no-store")
        for name, value in response.headers.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(response.body)

    def _show_version(self, _query: str) -> Response:
        version = {"id": "v3.14", "status": "stable", "links": [{"rel": "self", "href": f"{self.server.auth_url}/"}]}
        return Response(200, json.dumps({"version": version}).encode(), {})

    def _validate(self, query: str) -> Response:
        headers = {name: self.headers.get(name, "") for name in ("X-Auth-Token", "X-Subject-Token")}
        if not all(headers.values()):
            return Response.error(401, "X-Auth-Token and X-Subject-Token: both are required")
        return self.server.workload.validate(query, headers)

    def _log_in(self, query: str) -> Response:
        length = self.headers.get("Content-Length", "")
        if not re.fullmatch(r"[0-9]{1,9}", length):
            return Response.error(411, "Content-Length: is required")
        if int(length) > MAX_REQUEST_SIZE:
            return Response.error(413, f"the request must not exceed {MAX_REQUEST_SIZE} bytes")

        auth = lookup(parse_json(self.rfile.read(int(length))), "auth")
        if not self.server.accepts(lookup(auth, "identity", "application_credential")):
            return Response.error(401, "use the application credential ID and secret that the agent provided")

        response = self.server.workload.log_in(query, auth.get("scope"))
        if response.status == 201:
            log.info("logged in as %s", self.server.workload.credential_id)
        else:
            log.warning("the login failed with status %d: %r", response.status, response.message)
        return response


class Server(socketserver.ThreadingTCPServer):
    """Demands a secret, because loopback is no boundary: a pod can share its node's network."""

    allow_reuse_address = True
    daemon_threads = True
    request_queue_size = 128

    def __init__(self, workload: Workload, port: int, secret: str) -> None:
        try:
            super().__init__((LOOPBACK, port), Handler)
        except OSError as error:
            raise AgentError(f"--port: cannot listen on {LOOPBACK}:{port}: {error.strerror}") from None

        self.workload = workload
        self.auth_url = f"http://{LOOPBACK}:{self.server_address[1]}/v3"
        self._secret = secret
        self._slots = threading.Semaphore(MAX_CONNECTIONS)

    @property
    def settings(self) -> dict[str, str]:
        """A client's `auth` settings."""
        return {
            "auth_url": self.auth_url,
            "application_credential_id": self.workload.credential_id,
            "application_credential_secret": self._secret,
        }

    def accepts(self, credential: object) -> bool:
        secret = lookup(credential, "secret")
        is_right = isinstance(secret, str) and secret.isascii() and hmac.compare_digest(secret, self._secret)
        return is_right and lookup(credential, "id") == self.workload.credential_id

    def process_request(self, request: Any, client_address: Any) -> None:
        self._slots.acquire()  # further connections wait in the kernel's queue
        super().process_request(request, client_address)

    def shutdown_request(self, request: Any) -> None:
        super().shutdown_request(request)
        self._slots.release()

    def handle_error(self, request: Any, client_address: Any) -> None:  # noqa: ARG002
        """Log no traceback, because its message can quote the request."""
        error = sys.exc_info()[1]
        if not isinstance(error, OSError):
            log.error("a request failed with %s", type(error).__name__)


# As a sidecar


def run_sidecar(workload: Workload, directory: Path, port: int | None, ca_file: str | None) -> None:
    for number in (signal.SIGTERM, signal.SIGINT):
        signal.signal(number, lambda *_: sys.exit(0))  # a container's first process has no default handlers

    workload.current_token()  # stop here, with the cause, if the token is missing or has another audience

    clouds_file = directory.absolute() / "clouds.yaml"
    try:
        directory.mkdir(mode=0o700, parents=True, exist_ok=True)
        # Clients read the file only once, so a restart must not change it.
        previous_port, secret = read_previous(clouds_file) or (0, secrets.token_hex(32))
        server = Server(workload, port or previous_port, secret)
        write_settings(clouds_file, server.settings, ca_file)
    except OSError as error:
        raise AgentError(f"--dir: must be a writable directory ({error})") from None

    log.info("listening on %s for the cloud %r of %s", server.auth_url, CLOUD_NAME, clouds_file)
    server.serve_forever(poll_interval=3600)  # nothing calls `shutdown`, so there is no need to wake up


def read_previous(clouds_file: Path) -> tuple[int, str] | None:
    """Return the port and the secret of an earlier run. Never overwrite or trust somebody else's file."""
    try:
        status = clouds_file.lstat()
    except FileNotFoundError:
        return None

    is_private = stat.S_ISREG(status.st_mode) and status.st_uid == os.geteuid() and not status.st_mode & stat.S_IRWXO
    clouds = lookup(parse_json(clouds_file.read_bytes()), "clouds") if is_private else {}
    auth = lookup(clouds, CLOUD_NAME, "auth")
    address = re.fullmatch(rf"http://{re.escape(LOOPBACK)}:([0-9]+)/v3", str(lookup(auth, "auth_url")))
    secret = re.fullmatch(r"[0-9a-f]{64}", str(lookup(auth, "application_credential_secret")))

    if not address or not secret or len(clouds) > 1:
        raise AgentError(f"--dir: {clouds_file} is not a private file that this agent wrote. Use another directory")
    return int(address[1]), secret[0]


def write_settings(clouds_file: Path, settings: dict[str, str], ca_file: str | None) -> None:
    cloud = {"auth_type": AUTH_TYPE, "auth": settings}
    variables = client_variables(settings)
    if ca_file:
        copy = clouds_file.with_name("workload-ca.pem")  # other containers see only this directory
        write_private(copy, Path(ca_file).read_bytes())
        cloud["cacert"] = str(copy)
        variables["OS_CACERT"] = str(copy)

    # For clients that read no clouds.yaml. It comes first, because a pod's startup probe waits for the other file.
    script = "".join(f"export {name}={shlex.quote(value)}\n" for name, value in variables.items())
    write_private(clouds_file.with_name("workload-openrc.sh"), os.fsencode(script))
    write_private(clouds_file, json.dumps({"clouds": {CLOUD_NAME: cloud}}, indent=2).encode())  # JSON is valid YAML


def client_variables(settings: dict[str, str]) -> dict[str, str]:
    return {"OS_AUTH_TYPE": AUTH_TYPE, **{f"OS_{name.upper()}": value for name, value in settings.items()}}


def write_private(path: Path, content: bytes) -> None:
    """Replace a file atomically. Its group may read it only in a setgid directory, which a pod's fsGroup creates."""
    is_shared = path.parent.stat().st_mode & stat.S_ISGID
    descriptor, partial = tempfile.mkstemp(dir=path.parent, prefix=f".{path.name}.")
    with open(descriptor, "wb") as file:
        file.write(content)
        os.fchmod(descriptor, 0o640 if is_shared else 0o600)
    os.replace(partial, path)


# Around a command


def run_command(workload: Workload, command: list[str]) -> int:
    """Start the command only if a login works, and return its exit code."""
    response = workload.log_in("?nocatalog")
    if response.status != 201:
        raise AgentError(f"the login failed with status {response.status}: {response.message!r}")

    server = Server(workload, 0, secrets.token_hex(32))
    threading.Thread(target=server.serve_forever, args=(3600,), daemon=True).start()

    try:
        code = run_with_signals(command, command_environment(server.settings))
    except OSError as error:
        log.error("cannot run %s: %s", command[0], error.strerror)
        return EXIT_NOT_FOUND if isinstance(error, FileNotFoundError) else EXIT_NOT_EXECUTABLE
    return code if code >= 0 else 128 - code


def command_environment(settings: dict[str, str]) -> dict[str, str]:
    """Drop other OpenStack settings, which could make the command act as somebody else or on another cloud."""
    dropped = sorted(name for name in os.environ if name.startswith("OS_") and not KEPT_VARIABLES.fullmatch(name))
    if dropped:
        log.warning("the command does not get %s", ", ".join(dropped))

    environment = {name: value for name, value in os.environ.items() if name not in dropped}
    environment.update(client_variables(settings))

    # Python's clients would send even a login on loopback, with its secret, to a proxy.
    for name, other in (("no_proxy", "NO_PROXY"), ("NO_PROXY", "no_proxy")):
        hosts = os.environ.get(name) or os.environ.get(other, "")
        environment[name] = hosts if hosts == "*" else f"{hosts},{LOOPBACK}".lstrip(",")
    return environment


def run_with_signals(command: list[str], environment: dict[str, str]) -> int:
    """Pass signals on and keep waiting, because a command may need to log in while it cleans up."""
    child: subprocess.Popen[bytes] | None = None
    early = []

    def forward(number: int, _frame: object) -> None:
        if child is None:
            early.append(number)
        elif number not in (signal.SIGINT, signal.SIGQUIT) or not is_in_foreground():
            child.send_signal(number)

    for number in (signal.SIGTERM, signal.SIGINT, signal.SIGHUP, signal.SIGQUIT, signal.SIGUSR1, signal.SIGUSR2):
        if signal.getsignal(number) != signal.SIG_IGN:  # as under nohup, which the command must inherit
            signal.signal(number, forward)

    # The agent's own descriptors are not inheritable, so the command gets only those of the caller.
    child = subprocess.Popen(command, env=environment, close_fds=False)  # noqa: S603 (the user's own command)
    for pending in early:
        child.send_signal(pending)

    # Handlers run only in this thread, and a signal that the server's thread receives would not end a blocking wait.
    while child.poll() is None:
        time.sleep(0.05)
    return child.returncode


def is_in_foreground() -> bool:
    """Whether the terminal sends Ctrl-C to the command too. A second one would make OpenTofu abort."""
    try:
        with open("/dev/tty", "rb", buffering=0) as terminal:
            return os.tcgetpgrp(terminal.fileno()) == os.getpgrp()
    except OSError:
        return False


# The command line


class Parser(argparse.ArgumentParser):
    def error(self, message: str) -> NoReturn:
        self.print_usage(sys.stderr)
        self.exit(EXIT_FAILED, f"{self.prog}: {message}\n")


def build_parser() -> Parser:
    parser = Parser(
        prog="moorage-agent",
        usage="%(prog)s URL (--token-file FILE | --github) (--dir DIR [--port N] | -- COMMAND...)",
        description="Let unmodified OpenStack clients log in with a workload's short-lived token.",
        epilog=f"OS_CACERT names the cloud's CA. The exit code is the command's, or {EXIT_FAILED} if the agent fails.",
        allow_abbrev=False,
    )
    parser.add_argument("url", metavar="URL", help="the workload's URL: https://HOST/v4/workloads/PROJECT_ID/NAME")
    source = parser.add_mutually_exclusive_group(required=True)
    source.add_argument("--token-file", type=Path, metavar="FILE", help="read the token from this file for each login")
    source.add_argument("--github", action="store_true", help="request a token from GitHub Actions for each login")
    parser.add_argument("--dir", type=Path, help=f"keep running, and write DIR/clouds.yaml with the cloud {CLOUD_NAME}")
    parser.add_argument("--port", type=int, metavar="N", help="default: the port in DIR/clouds.yaml, or a free one")
    parser.add_argument(
        "--retry-for",
        type=int,
        default=RETRY_SECONDS,
        metavar="SECONDS",
        help="retry a login this long during an outage (default: %(default)s)",
    )
    parser.add_argument("--version", action="version", version=f"%(prog)s {__version__}")
    return parser


def parse_arguments(arguments: list[str]) -> argparse.Namespace:
    parser = build_parser()
    end = arguments.index("--") if "--" in arguments else len(arguments)
    options = parser.parse_args(arguments[:end])
    options.command = arguments[end + 1 :]

    if bool(options.dir) == bool(options.command):
        parser.error("give either --dir DIR or -- COMMAND")
    if options.port is not None and not (options.dir and 0 <= options.port <= 65535):
        parser.error("--port: needs --dir, and a number up to 65535")
    if not 0 <= options.retry_for <= 3600:
        parser.error("--retry-for: must be between 0 and 3600 seconds")
    return options


def main() -> int:
    options = parse_arguments(sys.argv[1:])
    # A command's own output is not interrupted for logins that work.
    logging.basicConfig(format="%(name)s: %(message)s", level=logging.INFO if options.dir else logging.WARNING)
    ca_file = os.environ.get("OS_CACERT") or None

    try:
        check_ca_size(ca_file)
        workload = Workload(options.url, options.token_file, ca_file, options.retry_for)
        if options.command:
            return run_command(workload, options.command)
        run_sidecar(workload, options.dir, options.port, ca_file)
    except AgentError as error:
        log.error("%s", error)
        return EXIT_FAILED
    except KeyboardInterrupt:
        return 128 + signal.SIGINT
    return 0


if __name__ == "__main__":
    sys.exit(main())
