"""Find settings with which Keystone would misread a directory that accepts its bind and returns its users.

A search that the server refuses proves nothing here, unless Keystone sends that same search.
"""

from collections.abc import Iterator
from typing import Final, NamedTuple

from ldap3 import LEVEL, NO_ATTRIBUTES, SUBTREE, Connection
from ldap3.core import results
from ldap3.utils.conv import escape_filter_chars

from moorage.keystone.backend_settings.ldap.disabled_accounts import ENABLED, FLAGS, as_lines

from .limits import PAGE_REFUSALS
from .products import RootEntry
from .result import FLAG_INVERTED, PAGE_SIZE_REFUSED, Impact
from .target import Target, Tree

_IN_CHAIN: Final = "1.2.840.113556.1.4.1941"
"""The matching rule that Keystone uses for `group_ad_nesting`."""


class SettingsFault(NamedTuple):
    reason: str
    message: str
    impact: Impact


class _Response(NamedTuple):
    succeeded: bool
    has_entries: bool
    has_references: bool
    page_refused: bool


def settings_faults(
    connection: Connection, target: Target, root: RootEntry, user: str, user_dn: str, *, has_groups: bool
) -> Iterator[SettingsFault]:
    """Check the searches that a login of this user causes. Faults that stop logins come first."""
    directory = _Directory(connection, target)
    groups = target.groups if has_groups else None

    by_name = f"({target.name_attribute}={escape_filter_chars(user)})"
    responses = {"users": directory.search(target.users, by_name, limit=0, page_size=target.page_size)}
    if responses["users"].page_refused and directory.search(target.users, by_name).succeeded:
        message = (
            f"the server refuses pages of {target.page_size} entries, so every login fails: in spec.extraOptions,"
            " lower page_size to the server's limit (size.pr in OpenLDAP), or remove it"
        )
        yield SettingsFault(PAGE_SIZE_REFUSED, message, Impact.REJECTED)

    if groups is not None:
        member = escape_filter_chars(user_dn)
        responses["groups"] = directory.search(groups, f"({target.member_attribute}={member})", limit=0)
        yield from _members(directory, groups, responses["groups"])
        if target.nesting and not root.resolves_nesting:
            yield from _nesting(directory, groups, member, responses["groups"])

    if target.chase_referrals is None:
        yield from _referrals([kind for kind, response in responses.items() if response.has_references])


class _Directory(NamedTuple):
    connection: Connection
    target: Target

    def search(self, tree: Tree, condition: str, *, limit: int = 1, page_size: int = 0) -> _Response:
        """Search a tree for entries that meet `condition`, and summarize the response.

        References follow the last entry, so only a search without a limit is sure to return them.
        """
        scope = SUBTREE if self.target.subtree else LEVEL
        query = f"(&{tree.query}{condition})"
        self.connection.search(
            tree.base,
            query,
            scope,
            attributes=[NO_ATTRIBUTES],
            size_limit=limit,
            paged_size=page_size or None,
            paged_criticality=True,
        )

        types = {item["type"] for item in self.connection.response or ()}
        return _Response(
            succeeded=self.connection.result["result"] in (results.RESULT_SUCCESS, results.RESULT_SIZE_LIMIT_EXCEEDED),
            has_entries="searchResEntry" in types,
            has_references="searchResRef" in types,
            page_refused=page_size > 0 and self.connection.result["result"] in PAGE_REFUSALS,
        )


def _members(directory: _Directory, groups: Tree, of_user: _Response) -> Iterator[SettingsFault]:
    if of_user.has_entries:
        return

    attribute = directory.target.member_attribute
    with_members = directory.search(groups, f"({attribute}=*)")
    if with_members.succeeded and not with_members.has_entries:
        message = (
            f"no group below {groups.base} has a readable attribute {attribute}, so no user has a group: set"
            " spec.ldap.groups.memberAttribute to the attribute that lists the members"
        )
        yield SettingsFault("MemberAttributeMissing", message, Impact.NO_GROUPS)


def _nesting(directory: _Directory, groups: Tree, member: str, direct: _Response) -> Iterator[SettingsFault]:
    """Report a fault if the server cannot search for nested groups as Active Directory does.

    Some servers refuse a matching rule that they lack, and others let it match nothing.
    """
    nested = directory.search(groups, f"({directory.target.member_attribute}:{_IN_CHAIN}:={member})")
    if (direct.succeeded and not nested.succeeded) or (direct.has_entries and not nested.has_entries):
        message = (
            "the server lacks Active Directory's search for nested groups, so logins to projects fail: remove"
            " group_ad_nesting from spec.extraOptions, and list the nested groups in spec.groups"
        )
        yield SettingsFault("NestingNotSupported", message, Impact.NO_GROUPS)


def _referrals(kinds: list[str]) -> Iterator[SettingsFault]:
    """Report a fault if the searches for any of `kinds` return referrals.

    Unless it is told otherwise, Keystone's LDAP library follows references, and binds anonymously there.
    """
    if kinds:
        message = (
            f"searches for {' and '.join(kinds)} also return referrals, which Keystone follows by default and which"
            ' usually fail its logins: in spec.extraOptions, set chase_referrals to "false"'
        )
        yield SettingsFault("ReferralsFollowed", message, Impact.NO_GROUPS)


def flag_faults(target: Target, attribute: str | None) -> Iterator[SettingsFault]:
    """Report options that ignore or invert the attribute with which the directory disables users.

    Ignoring it only warns, because logins work and the manifest asks for it.
    """
    flag = FLAGS.get(attribute or "")
    if flag is None:
        return

    fix = f"in spec.extraOptions, remove the user_enabled_* options, or write {as_lines(flag.options)}"
    if flag is ENABLED and target.inverts_enabled:
        why = "Keystone inverts the users' attribute `enabled`, so disabled users can log in and enabled ones cannot"
        # The lowest impact that holds a change back: users without the attribute can still log in.
        yield SettingsFault(FLAG_INVERTED, f"{why}: {fix}", Impact.NO_GROUPS)
    elif flag is not ENABLED and not target.respects(flag.attribute):
        why = f"the settings ignore {flag.attribute}, so a disabled user keeps their tokens and application credentials"
        yield SettingsFault("DisabledFlagIgnored", f"{why}: {fix}", Impact.NONE)
