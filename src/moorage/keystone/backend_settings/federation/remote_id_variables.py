"""The variables in which an ExternalKeystone's Apache passes the issuer or entity ID.

Keystone reads the one that `remote_id_attribute` names, on the protocol or in keystone.conf. An adopted protocol keeps
that setting, so that the cloud's earlier Apache configuration works too. Its login paths set the usual names instead.
"""

from typing import Final

from moorage.keystone.types.backend import Spec
from moorage.render import apache

from .native_claims import remote_id_key

_USUAL: Final = {
    "OIDC": ("HTTP_OIDC_ISS",),
    "SAML": ("HTTP_MELLON_IDP", "Shib-Identity-Provider"),
}


def names(spec: Spec) -> tuple[str, ...]:
    return remote_id_key(spec), *_aliases(spec)


def directives(spec: Spec) -> apache.Lines:
    """Build the Apache directives that set the usual remote ID variables to the provider's remote ID.

    The value is a constant, because these paths admit only this provider. No declared rule can read such an alias.
    """
    block = spec.oidc or spec.saml
    if block is None or not _aliases(spec):
        return ()

    lines = (apache.directive("SetEnv", name, block.remote_id) for name in _aliases(spec))
    return apache.section("IfModule", "env_module", lines)


def _aliases(spec: Spec) -> tuple[str, ...]:
    """Return the usual remote ID variables in mode Adopt, and none otherwise.

    The mode decides, because an export has no status, and the adoption annotation may be added or removed later.
    """
    return _USUAL[spec.type] if spec.domain.mode == "Adopt" else ()
