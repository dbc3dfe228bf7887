"""Find mapping rules that identify people by a name or address, which a provider can give to someone else."""

import re
from collections.abc import Iterator
from typing import Final

from moorage.core.meta import JsonObject
from moorage.keystone.backend_settings.compare.edits import id_source, mapped_user, resolve_alias
from moorage.keystone.mapping.rules import keystone_rules
from moorage.keystone.types.backend import Spec
from moorage.keystone.types.federation import Saml

FIX: Final = (
    "take user.id from sub or a permanent SAML attribute. That gives existing users new IDs, so if there are any,"
    " make sure instead that the provider never reassigns the value, and that users cannot edit it"
)
_REUSABLE: Final = re.compile(
    r"(name|mail|mail_?address|(\b|_)(upn|eppn|cn|login|(?<!oidc.)uid)"
    r"|0\.9\.2342\.19200300\.100\.1\.[13]"  # uid and mail
    r"|1\.3\.6\.1\.4\.1\.5923\.1\.1\.1\.6"  # eduPersonPrincipalName
    r"|2\.5\.4\.3)"  # cn
    r"(_0)?\Z",  # mod_auth_mellon's suffix for the first value
    re.IGNORECASE,
)
_CLAIM: Final = re.compile(r"\{([^{}]+)\}")


def risk(rule: JsonObject, saml: Saml | None = None) -> str:
    """Explain how a user of this rule could inherit an account, or return ""."""
    if mapped_user(rule).get("type") == "local":  # the rule looks up an account that has an ID of its own
        return ""

    claims = _CLAIM.findall(id_source(rule, lambda key: resolve_alias(key, saml)))
    reusable = next(filter(_REUSABLE.search, claims), None)
    if reusable is None:
        return ""
    return f"user IDs come from {reusable}, so a person who gets a former user's value also gets their account"


def find_warnings(spec: Spec) -> Iterator[str]:
    for number, rule in enumerate(keystone_rules(spec.mappings)):
        if why := risk(rule, spec.saml):
            index = next(index for index, local in enumerate(rule["local"]) if local.get("user"))
            yield f"spec.mappings[{number}].local[{index}].user.id: {why}; {FIX}"
