"""What to do about a list that has more entries than its resource allows. `lint` and the manual both show this."""

import re
from typing import Final

from moorage.runtime.manifests.offline import Finding
from moorage.schema.fielderror import ErrorType

_MERGE_RULES: Final = "give the groups with one rule that has `groups` and a `whitelist`"
_PATTERN: Final = "match the values with a pattern and `regex: true`, or admit a group instead of its members"
_INHERIT: Final = "assign the role once on a parent project or the domain, with `inherited` in `extraRoleAssignments`"
_SPLIT_GROUP: Final = "split the group, or let Pocket-ID read it from LDAP"
WAYS_ON: Final = {
    "spec.mappings": _MERGE_RULES,
    "spec.mappings[].local": _MERGE_RULES,
    "spec.mappings[].local[].projects": "map the users to a group, and give that its roles in `spec.groups`",
    "spec.mappings[].remote[].anyOneOf": _PATTERN,
    "spec.mappings[].remote[].notAnyOf": _PATTERN,
    "spec.mappings[].remote[].whitelist": _PATTERN,
    "spec.mappings[].remote[].blacklist": _PATTERN,
    "spec.groups": "list only the groups that have roles",
    "spec.groups[].roleAssignments": "move the others to `extraRoleAssignments`",
    "spec.groups[].extraRoleAssignments": _INHERIT,
    "spec.users.userRefs": _SPLIT_GROUP,
    "spec.users.usernames": _SPLIT_GROUP,
    "spec.users.userIDs": _SPLIT_GROUP,
    "spec.allowedOIDCClients": "name the group in each client's `allowedUserGroups` instead",
    "spec.allowedUserGroups": "name the client in each group's `allowedOIDCClients` instead",
    "spec.allowedNamespaces": "keep the resources of several applications in one namespace",
    "spec.callbackUrls": "create a client for each application",
    "spec.logoutCallbackUrls": "create a client for each application",
    "spec.permissions": "split the API",
    "spec.spiffeIDs": "use a pattern",
}
"""By the field's path without indexes."""


def with_way_on(finding: Finding) -> Finding:
    if finding.rule != ErrorType.TOO_MANY.value:
        return finding

    way_on = WAYS_ON.get(re.sub(r"\[\d+\]", "[]", finding.path), "remove or merge entries")
    return finding._replace(message=f"{finding.message}; {way_on}")
