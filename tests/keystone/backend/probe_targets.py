"""Targets for the LDAP probe."""

from __future__ import annotations

import socket
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace

from tests.real.directory import CORP, CORP_PASSWORD, CORP_READER, Directory

from moorage.core.secret import SecretText
from moorage.keystone.backend.ldap.target import Target


def target(served: Directory, **changes: object) -> Target:
    """A target that works, with changes."""
    works = Target(
        urls=(f"ldap://127.0.0.1:{served.port}",),
        start_tls=False,
        verify=True,
        ca=served.authority.pem,
        user=CORP_READER,
        password=SecretText(CORP_PASSWORD),
        base=f"ou=people,{CORP}",
        query="(&(objectClass=inetOrgPerson)(uid=*))",
        subtree=False,
    )
    return replace(works, **changes)  # type: ignore[arg-type]


DUMMY_TARGET = Target(("ldap://x",), False, True, None, "cn=svc", SecretText("a"), "ou=p", "(a=*)", False)


@contextmanager
def silent_server(scheme: str = "ldaps") -> Iterator[str]:
    """Yield the URL of a server that accepts connections and never responds."""
    with socket.create_server(("127.0.0.1", 0)) as listening:
        yield f"{scheme}://127.0.0.1:{listening.getsockname()[1]}"
