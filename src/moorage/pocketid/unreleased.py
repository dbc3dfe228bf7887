"""Fields that pocket-id-operator has for servers newer than any that Moorage supports."""

from typing import Final

_REASON: Final = "it is pocket-id-operator's field for an unreleased Pocket-ID, newer than 2.19"
_FIXES: Final = {
    "PocketIDInstance": {
        "spec.builtInAPI": "remove it",
        "spec.enabledFeatures": "remove it",
        "spec.external.clientCredentials": "use apiKeySecretRef",
        "spec.francis": "remove it",
        "spec.persistence.cache": "remove it",
        "spec.replicas": "remove it, and one pod runs",
        "spec.ui.appearance": "use accentColor and disableAnimations",
        "spec.updateStrategy": "remove it",
    },
    "PocketIDOIDCClient": {
        "spec.apiAccess.builtIn": "remove the entry",
        "spec.notes": "remove it",
    },
    "PocketIDUser": {
        "spec.apiKeys.scopes": "without it, the key has all of its user's rights",
    },
}


def unreleased_fields(kind: str) -> dict[str, str]:
    """Return the reason and the fix for each such field of a kind."""
    return {path: f"{_REASON}; {fix}" for path, fix in _FIXES.get(kind, {}).items()}
