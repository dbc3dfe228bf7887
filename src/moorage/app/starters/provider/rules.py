"""Write the mapping rules and roles of a new OIDC or SAML backend."""

from collections.abc import Iterator, Sequence

from moorage.app.starters.blocks import Grant, group_entry, indented
from moorage.app.starters.scalars import scalar

from .flags import Claims


def rules(
    domain: str, keys: Claims, groups: Sequence[str], grant: Grant | None, browser_key: str = ""
) -> Iterator[str]:
    """Write `spec.mappings` and `spec.groups`.

    Args:
        keys: the names under which the claims reach Keystone.
        browser_key: a claim that only browser logins have, if the protocol has bearer tokens. The rules allow those
            even if the backend does not accept them yet, so that turning them on takes one line.
    """
    yield "mappings:"
    yield "  # Everyone gets an account without roles, so that Keystone notices at a login that they have left a group."
    if grant and browser_key:
        yield "  # A command-line token must have the groups claim, or one with too few scopes would remove all groups."
        yield from indented(_user_rule(keys, keys.groups))
        yield "  # Only a browser login has a nonce. It requests every scope, so a missing claim means no groups."
        yield from indented(_user_rule(keys, browser_key))
    else:
        yield from indented(_user_rule(keys))

    if grant is None:
        yield "# Users have no access until a group of theirs has a role."
        example = _roles(domain, keys, ["cloud-users"], Grant("member", "demo", "Default"))
        yield from (f"# {line}" for line in example)
    else:
        yield from _roles(domain, keys, list(dict.fromkeys(groups)), grant)


def _user_rule(keys: Claims, *required: str) -> Iterator[str]:
    yield "- remote:"
    yield from (f"    - type: {scalar(key)}" for key in (keys.id, keys.name, *required))
    yield "  local:"
    yield "    - user:"
    yield "        # Choose the ID before the first login: changing it gives every user a new account."
    yield '        id: "{0}"'
    yield '        name: "{1}"'


def _roles(domain: str, keys: Claims, groups: Sequence[str], grant: Grant) -> Iterator[str]:
    """Yield the mapping rules of the groups, and then the `groups` entries with their roles.

    Each group has its own rule, because Keystone refuses some names in a rule that passes a whole list on.
    """
    for group in groups:
        yield from indented(_group_rule(domain, keys, group))

    yield "groups:"
    for group in groups:
        yield from indented(group_entry(group, grant))


def _group_rule(domain: str, keys: Claims, group: str) -> Iterator[str]:
    literal = group.replace("{", "{{").replace("}", "}}")  # Keystone fills in placeholders

    yield "- remote:"
    yield f"    - type: {scalar(keys.groups)}"
    yield "      anyOneOf:"
    yield f"        - {scalar(group)}"
    yield "  local:"
    yield "    - group:"
    yield f"        name: {scalar(literal)}"
    yield "        domain:"
    yield f"          name: {scalar(domain)}"
