"""Write the lines without which an imported backend would refuse logins that the cloud accepts."""

from pydantic import ValidationError

from moorage.core.meta import JsonObject
from moorage.keystone.backend_settings.federation import user_ids
from moorage.keystone.backend_settings.oidc.bearer import partial_logins
from moorage.keystone.delivery.apache import claim_values
from moorage.keystone.types.backend import Spec
from moorage.keystone.types.federation import LONGEST_SECONDS, NO_AGE_LIMIT

from .oidc_settings import OidcConfig
from .result import Imported


def joined_values(result: Imported, block: JsonObject) -> None:
    _keep(result, block, "valueDelimiter", ";", "a group named x;ops gives the roles of ops")


def old_tokens(result: Imported, oidc: JsonObject) -> None:
    if bearer := oidc.get("oauth2Introspection") or oidc.get("oauth2JWT"):
        _keep(result, bearer, "maxTokenAgeSeconds", NO_AGE_LIMIT, "an old bearer token restores removed groups")


def of_mellon(result: Imported, config: OidcConfig) -> None:
    """Keep the sessions and the joined values of mod_auth_mellon, if Apache's files configure it."""
    values = {item.name.lower(): item.value.lower() for item in config.directives}
    if "mellonenable" not in values:
        return

    saml = result.spec["saml"]
    length = values.get("mellonsessionlength", "")
    saml["sessionSeconds"] = min(int(length), LONGEST_SECONDS) if length.isdecimal() else LONGEST_SECONDS

    if values.get("mellonmergeenvvars") in ("on", "on ;") and not config.runs_script(claim_values.SCRIPT_FILE):
        joined_values(result, saml)


def of_rules(result: Imported) -> None:
    try:
        spec = Spec.model_validate(result.backend["spec"])
    except ValidationError:  # the import's own lint reports that
        return

    block = result.spec[spec.type.lower()]
    if user_ids.may_be_empty(spec):
        _keep(result, block, "emptyUserID", "Allow", "a user without the ID claim is identified by name")

    if spec.oidc and (field := spec.oidc.bearer_field) and any(partial_logins(spec, field)):
        _keep(result, block[field], "allowMissingClaims", True, "a token with too few scopes removes a user's groups")


def _keep(result: Imported, block: JsonObject, field: str, value: object, risk: str) -> None:
    block[field] = value
    result.notes.append(f"{field} keeps the cloud's behaviour, in which {risk}; remove it unless logins rely on that")
