"""How a service proves its SPIFFE identity at the token endpoint."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from importlib.util import find_spec
from pathlib import Path

from keystoneauth1.exceptions import OptionError
from keystoneauth1.session import Session

from moorage_auth.exceptions import Unavailable
from moorage_auth.transport import Json, Transport

ASSERTION_TYPE = "urn:ietf:params:oauth:client-assertion-type:jwt-bearer"
DEFAULT_TIMEOUT = 30


@dataclass(frozen=True)
class Credentials:
    """Where to find the SVID. It is read again for each token request."""

    svid_cert: str | None = None
    svid_key: str | None = None
    bundle: str | None = None
    workload_api_socket: str | None = None
    assertion_source: str | None = None

    def __post_init__(self) -> None:
        if bool(self.svid_cert) != bool(self.svid_key):
            raise OptionError("svid_cert: set both svid_cert and svid_key, or neither")
        if sum(map(bool, (self.svid_cert, self.workload_api_socket, self.assertion_source))) != 1:
            raise OptionError("Set exactly one of svid_cert, workload_api_socket and, for grants, assertion_source")
        if self.workload_api_socket and not _is_socket(self.workload_api_socket):
            raise OptionError("workload_api_socket: must be an address such as unix:///run/spire/agent.sock")
        if (self.workload_api_socket or _is_socket(self.assertion_source or "")) and not find_spec("grpc"):
            raise OptionError("The Workload API needs an extra: install moorage-auth[spiffe]")

    def endpoint(self, url: str, option: str) -> str:
        """The delegation service's base URL, from the value of `option`."""
        if not self.assertion_source and not url.startswith("https://"):
            raise OptionError(f"{option}: an X.509-SVID needs the https:// URL of the internal listener")
        return url.rstrip("/").removesuffix("/v4")

    @contextmanager
    def transport(self, endpoint: str, session: Session) -> Iterator[Transport]:
        timeout = session.timeout or DEFAULT_TIMEOUT
        if self.workload_api_socket:
            from .workload_api import x509_files

            with x509_files(self.workload_api_socket, timeout) as (cert, key, bundle):
                yield Transport(endpoint, self.bundle or bundle, (cert, key), timeout)
        else:
            pair = (self.svid_cert, self.svid_key) if self.svid_cert and self.svid_key else None
            yield Transport(endpoint, self.bundle or session.verify or True, pair, timeout)

    def assertion(self, audience: str, timeout: float) -> dict[str, str]:
        """The form parameters for a JWT-SVID; none for mutual TLS."""
        if not (source := self.assertion_source):
            return {}
        if _is_socket(source):
            from .workload_api import jwt_svid

            svid = jwt_svid(source, audience, timeout)
        else:
            try:
                svid = Path(source).read_text(encoding="ascii").strip()
            except (OSError, UnicodeDecodeError):
                raise Unavailable("assertion_source: cannot read a JWT-SVID from the file; check the path") from None
        return {"client_assertion_type": ASSERTION_TYPE, "client_assertion": svid}


class SvidRequests:
    """Sends requests that an SVID authenticates, and repeats them after a node's failure.

    Each attempt fetches a JWT-SVID, but a file or an agent's cache can return the same one. It is sent again, because a
    node without its store cannot have used it up, and the service accepts it at most once.
    """

    def __init__(self, credentials: Credentials, audience: str) -> None:
        self._credentials = credentials
        self._audience = audience
        self._unconfirmed: dict[str, str] | None = None
        """The JWT-SVID of the last attempt that failed."""

    def send(self, transport: Transport, request: Callable[[dict[str, str]], tuple[int, Json]]) -> tuple[int, Json]:
        """Send a request with this service's credentials, using the transport's failover.

        `request` gets the result of `Credentials.assertion`.
        """

        def attempt() -> tuple[int, Json]:
            assertion = self._credentials.assertion(self._audience, transport.timeout)
            try:
                status, body = request(assertion)
            except Unavailable:
                self._unconfirmed = assertion
                raise

            if status == 401 and assertion and assertion == self._unconfirmed:
                # Callers would take a refusal to mean that the service has lost its access.
                raise Unavailable("assertion_source: a failed request may have used up the JWT-SVID; supply a new one")
            return status, body

        return transport.fail_over(attempt)


def _is_socket(source: str) -> bool:
    return source.startswith(("unix:", "tcp:"))
