"""The connection that the controllers and the node of `moorage up` use to reach the embedded API server."""

import ssl
from dataclasses import dataclass

from moorage.apiserver.server import Server
from moorage.core.secret import SecretText
from moorage.kube.config import Connection
from moorage.kube.credentials import Credential
from moorage.kube.tls import Tls


def local_connection(server: Server) -> Connection:
    """Connect as the administrator. Unlike a loaded kubeconfig, this connection follows certificate renewals."""
    return Connection(server.url, _CurrentAuthority(server=server), _CurrentAdmin(server))


@dataclass(frozen=True, slots=True)
class _CurrentAdmin:
    server: Server

    async def current(self) -> Credential:
        admin = self.server.pki.admin
        return Credential(certificate=admin.certificate, key=admin.key)

    def refused(self) -> bool:
        return False


@dataclass(frozen=True, slots=True, kw_only=True)
class _CurrentAuthority(Tls):
    """The client builds a new context for each new client certificate, which is long before an old CA expires."""

    server: Server

    def context(self, certificate: str = "", key: SecretText | None = None) -> ssl.SSLContext:
        return Tls(authorities=self.server.pki.authority.certificate).context(certificate, key)
