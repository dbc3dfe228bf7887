"""Keep one value of a claim from counting as several. Keystone splits every claim at `;`, and nothing escapes that.

Apache's modules therefore keep the values apart in another way, and a script joins those that are safe.
"""

import hmac
from collections.abc import Iterator, Sequence
from importlib.resources import files as package_files
from typing import Final

from moorage.keystone.backend_settings.federation.sidecar import SidecarPart, auth_path, global_websso_path, websso_path
from moorage.render import apache

SCRIPT_FILE: Final = "claim-values.secret.lua"
DELIMITER_START: Final = "~moorage-"
_TEMPLATE: Final = package_files(__package__).joinpath("claim_values.lua").read_text()


def _delimiter(passphrase: str) -> str:
    """Derive a text that no value contains. A claim can hold any character, so it has to be one that nobody knows."""
    return DELIMITER_START + hmac.new(passphrase.encode(), b"claim delimiter", "sha256").hexdigest()[:32]


def delimiter_directives(passphrase: str) -> apache.Lines:
    """Build the server-wide directives of mod_auth_openidc, which are secret. Only the script knows the delimiter."""
    return (
        apache.directive("OIDCClaimDelimiter", ";"),
        *apache.section("IfModule", "lua_module", (apache.directive("OIDCClaimDelimiter", _delimiter(passphrase)),)),
    )


def script(parts: Sequence[SidecarPart], prefix: str, passphrase: str) -> bytes:
    joined = (path for part in parts if part.has_joined_values for path in _login_paths(part, prefix))
    has_oidc = any(part.type == "OIDC" for part in parts)
    values = {
        "@DELIMITER@": _delimiter(passphrase) if has_oidc else DELIMITER_START,
        "@DELIMITER_START@": DELIMITER_START,
        "@JOINED_PATHS@": ", ".join(f'"{path}"' for path in joined),
    }

    text = _TEMPLATE
    for marker, value in values.items():
        text = text.replace(marker, value)
    return text.encode()


def directives(parts: Sequence[SidecarPart], prefix: str, directory: str) -> apache.Lines:
    """Build the directives that run the script. They must follow the backends' own, and precede other scripts."""
    path = f"{directory}/{SCRIPT_FILE}"
    lines: list[str] = []

    if any(part.type == "OIDC" for part in parts):
        # The delimiter also applies to the login paths that a cloud protects itself.
        lines += apache.section(
            "LocationMatch", "(?i)/OS-FEDERATION/", (apache.directive("LuaHookFixups", path, "oidc"),)
        )

    separately = (
        apache.directive("MellonMergeEnvVars", "Off"),
        apache.directive("MellonEnvVarsSetCount", "On"),
        apache.directive("MellonEnvVarsIndexStart", "0"),
        apache.directive("LuaHookFixups", path, "saml"),
    )
    for part in parts:
        if part.type == "SAML" and not part.has_joined_values:
            for location in _login_paths(part, prefix):
                lines += apache.section(
                    "IfModule", "auth_mellon_module", apache.section("Location", location, separately)
                )

    return apache.section("IfModule", "lua_module", lines) if lines else ()


def _login_paths(part: SidecarPart, prefix: str) -> Iterator[str]:
    yield prefix + auth_path(part.provider, part.protocol)
    yield prefix + websso_path(part.provider, part.protocol)
    if part.alone:
        yield prefix + global_websso_path(part.protocol)
