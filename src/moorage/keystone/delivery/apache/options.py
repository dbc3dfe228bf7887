"""The values that single sign-on needs in Keystone's own configuration."""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

CALLBACK_FILE: Final = "sso_callback_template.html"
CALLBACK_PAGE: Final = """\
<!DOCTYPE html>
<html lang="en">
<head><meta charset="utf-8"><title>Signing in</title></head>
<body>
<form id="sso" action="$host" method="post">
<input type="hidden" name="token" value="$token">
<noscript><button type="submit">Go on</button></noscript>
</form>
<script>document.getElementById("sso").submit()</script>
</body>
</html>
"""
"""The page that posts the token to the dashboard after login. Keystone fills in the host and token."""


@dataclass(frozen=True, slots=True)
class FederationConfig:
    """The WSGI key of the asserted remote ID, by keystone.conf section."""

    remote_ids: Mapping[str, str]


def trusted_dashboard(url: str) -> str:
    """Lowercase only the scheme and host, as Keystone does before comparing URLs."""
    scheme, mark, rest = url.partition("://")
    host = re.split(r"[/?#]", rest, maxsplit=1)[0]
    return f"{scheme.lower()}{mark}{host.lower()}{rest[len(host) :]}"
