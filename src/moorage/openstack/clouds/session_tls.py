"""Apply our TLS policy to keystoneauth's sessions. urllib3's own policy depends on the Python version."""

import ssl
from typing import Any, cast

from keystoneauth1.session import Session
from requests.adapters import HTTPAdapter
from urllib3.util.ssl_ import create_urllib3_context

from moorage.http.tls import apply_policy


class _Adapter(HTTPAdapter):
    def cert_verify(self, conn: Any, url: str, verify: Any, cert: Any) -> None:
        """Apply Moorage's TLS policy to a connection pool.

        requests calls this for each request's connection pool. urllib3 then loads the CAs into the context.
        """
        super().cert_verify(conn, url, verify, cert)  # type: ignore[no-untyped-call]

        mode = ssl.CERT_REQUIRED if verify else ssl.CERT_NONE
        context = conn.conn_kw.get("ssl_context") or create_urllib3_context(cert_reqs=mode)
        conn.conn_kw["ssl_context"] = apply_policy(context)


def use_tls_policy(session: Session) -> Session:
    original = cast(HTTPAdapter, session.session.get_adapter("https://"))
    adapter = _Adapter()
    adapter.poolmanager = original.poolmanager  # keeps the keep-alive options, and the cloud's ciphers and TLS version
    session.session.mount("https://", adapter)
    return session
