"""The page on which a test login ends. It shows the user's own claims, and needs Apache's mod_lua.

It lies below a provider's `auth` path, and so has the same access rules as a real login. kolla-ansible's own
settings cannot install the script, so a test login there ends on mod_auth_openidc's page of session information.
"""

from collections.abc import Iterable
from importlib.resources import files
from typing import Final
from urllib.parse import quote, urlencode

from moorage.keystone.backend_settings.federation.sidecar import (
    REDIRECT_PATH,
    PublicUrl,
    SidecarPart,
    auth_path,
    mellon_path,
    redirect_path,
)
from moorage.keystone.types.federation import Oidc, Saml
from moorage.render import apache

SCRIPT_FILE: Final = "claims.lua"
SCRIPT: Final = files(__package__).joinpath(SCRIPT_FILE).read_bytes()
SUFFIX: Final = "/claims"
MAX_DIRECTIVE_BYTES: Final = 4096
"""Upper bound for what one backend adds to the scripts, and to the directives that run them."""
INFO_OPTIONS: Final = {
    # id_token means its claims. The module does not escape them in its HTML format, so only JSON is allowed.
    "OIDCInfoHook": """id_token userinfo remote_user
    <If "%{QUERY_STRING} =~ /(^|&)info=/ && %{QUERY_STRING} != 'info=json'">
      Require all denied
    </If>""",
    "OIDCBlackListedClaims": "_claim_sources",  # it can contain a token
}
"""Entries of keystone_federation_oidc_additional_options."""


def directives(parts: Iterable[SidecarPart], prefix: str, directory: str) -> apache.Lines:
    hook = apache.directive("LuaHookFixups", f"{directory}/{SCRIPT_FILE}", "show")
    paths = [prefix + auth_path(part.provider, part.protocol) + SUFFIX for part in parts]
    locations = [line for path in paths for line in apache.section("Location", path, (hook,))]
    return apache.section("IfModule", "lua_module", locations) if locations else ()


def login_link(base: PublicUrl, provider: str, block: Oidc | Saml) -> str:
    """Return a link that leads to the page through the provider, so that no earlier session's claims are shown."""
    page = base.url + auth_path(provider, block.protocol_id) + SUFFIX
    if isinstance(block, Oidc):
        path = REDIRECT_PATH
        query = {"iss": block.issuer, "target_link_uri": page}
    else:
        path = f"{mellon_path(provider, block.protocol_id)}/login"
        query = {"ReturnTo": page}

    return f"{base.url}{path}?{urlencode(query, safe=':/', quote_via=quote)}"


def info_link(base: PublicUrl, issuer: str) -> str:
    """Build the link that logs in at `issuer` and then shows the page that INFO_OPTIONS enables."""
    redirect_uri = base.url + redirect_path("kolla-ansible")
    query = {"iss": issuer, "target_link_uri": f"{redirect_uri}?info=json"}
    return f"{redirect_uri}?{urlencode(query, safe=':/', quote_via=quote)}"
