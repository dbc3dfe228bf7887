"""The address and the bind account of a directory."""

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Server:
    """`ca` has PEM certificates, or is "" for the system's CAs."""

    url: str
    bind_user: str
    start_tls: bool = False
    ca: str = ""

    @property
    def uses_tls(self) -> bool:
        return self.start_tls or self.url.startswith("ldaps://")
