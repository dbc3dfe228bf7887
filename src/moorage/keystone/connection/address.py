"""Check the address to which an ExternalKeystone's credential is sent, without resolving it."""

from urllib.parse import urlsplit

from moorage.core.addresses import internal
from moorage.core.urls import url_fault
from moorage.core.web_ports import port_refusal


def auth_url_fault(url: str, *, allow_cleartext: bool | None = False) -> str:
    """Explain why the URL must not be called, or return ""."""
    if why := url_fault(url):
        return why
    parts = urlsplit(url)
    if parts.query or not url.isascii():
        return "must be plain ASCII without a query, such as https://cloud.example.org/identity/v3"
    kind, _ = internal(parts.hostname or "") or ("", "")
    is_local = kind == "loopback" and not (parts.hostname or "").endswith(".localhost")
    if parts.scheme == "http" and not is_local and not allow_cleartext:
        return "must use https, because the credential is sent there; to accept http, set spec.allowCleartext"
    why = port_refusal(parts.port) if parts.port else ""
    return f"is refused: {why}" if why else ""
