"""The differences between the APIs of Pocket-ID 2 and 3.

The rest of Moorage uses the paths and names of version 3. A server ignores unknown members, so a wrong name would fail
in silence.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Final

ADMIN: Final = "/api/admin"
"""The start of every path that depends on the dialect."""


@dataclass(frozen=True, slots=True)
class Dialect:
    """The API of one major version.

    Args:
        moved: how a path begins on this server. The first match counts.
        renamed: this server's name for a member of a request, by the member and the start of the path.
        patches: whether it accepts merge patches. Otherwise an update replaces the whole object.
        has_scopes: whether credentials have scopes, which are the permissions of the built-in API.
        uses_session_cookie: whether a login code is sent in the body and its session as a cookie. Otherwise the code
            is in the path, and the session is a bearer token.
    """

    major: int
    moved: Mapping[str, str]
    renamed: Mapping[tuple[str, str], str]
    patches: bool
    has_scopes: bool
    uses_session_cookie: bool

    def path(self, path: str) -> str:
        start = next((start for start in self.moved if path.startswith(start)), None)
        return path if start is None else self.moved[start] + path.removeprefix(start)

    def body(self, path: str, body: Any) -> Any:
        if not isinstance(body, dict):
            return body

        names = {member: name for (member, start), name in self.renamed.items() if path.startswith(start)}
        return {names.get(member, member): value for member, value in body.items()}


V2: Final = Dialect(
    2,
    moved={
        f"{ADMIN}/clients": "/api/oidc/clients",
        f"{ADMIN}/application-configuration": "/api/application-configuration/all",
        ADMIN: "/api",
    },
    renamed={("notes", f"{ADMIN}/clients"): "description", ("clientId", f"{ADMIN}/scim"): "oidcClientId"},
    patches=False,
    has_scopes=False,
    uses_session_cookie=False,
)
V3: Final = Dialect(3, moved={}, renamed={}, patches=True, has_scopes=True, uses_session_cookie=True)
