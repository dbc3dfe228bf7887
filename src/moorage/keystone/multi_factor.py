"""Read the authentication methods that Keystone requires of a user."""

from moorage.core.meta import JsonObject


def rules_in_effect(user: JsonObject) -> tuple[tuple[str, ...], ...]:
    """Return the multi-factor rules that apply to a user.

    A login must use all methods of one rule, if there is any.
    """
    options = user.get("options") or {}
    if not options.get("multi_factor_auth_enabled", True):
        return ()
    return tuple(map(tuple, options.get("multi_factor_auth_rules") or ()))
