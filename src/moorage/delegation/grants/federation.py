"""Tell a federated group membership that lapsed from one that was removed.

A login maps the user to groups for the identity provider's `authorization_ttl`. After that, Keystone's API shows no
trace of the memberships until the next login. A grant therefore records the groups of its grantor's last known login.
Any doubt counts as a lapse, which refuses requests just as a removal does but can be undone.
"""

from collections.abc import Collection, Sequence
from datetime import datetime, timedelta
from typing import Final

from moorage.delegation.identity.keystone import Keystone
from moorage.delegation.identity.models import Access, ImpliedRoles, Membership, RevocationEvent, RoleSources
from moorage.delegation.models import utcnow
from moorage.delegation.roles import expand

from .models import Federation, Grant, Lapse

_MARGIN: Final = timedelta(seconds=30)
"""The memberships of one login lapse moments apart, and by Keystone's clock."""


def find_lapse(role_ids: Collection[str], sources: RoleSources, memberships: Sequence[Membership]) -> Lapse | None:
    """Return when a federated user loses the first of these roles, unless they log in again."""
    permanent = _permanent(memberships)
    ends = _ends(memberships)

    at_risk = [sources[id] for id in role_ids if id in sources and sources[id].isdisjoint({None, *permanent})]
    if not at_risk:
        return None

    role_ends = [max((end for id, end in ends.items() if id in groups), default=None) for groups in at_risk]
    return Lapse(at=min(filter(None, role_ends), default=None))


async def read_federation(keystone: Keystone, grant: Grant, access: Access) -> Federation | None:
    """Return what the grant should record now."""
    if not (access.enabled and access.user and access.user.federated):
        return grant.federation

    memberships = await keystone.groups.memberships(grant.grantor_user_id)
    if memberships is not None and not _ends(memberships) and await _logged_in_without_groups(keystone, grant):
        return Federation(group_ids=())

    return _updated(grant, access, memberships or (), utcnow())


async def has_lapsed(keystone: Keystone, grant: Grant, federation: Federation | None, implied: ImpliedRoles) -> bool:
    """Whether another login would return a role of the grant to a user who has none of them now."""
    if federation is None:
        return False

    granted = expand(grant.role_ids, implied)
    group_roles = await keystone.groups.roles_on(grant.target.project_id, grant.project_domain_id)
    sufficient = {id for id, role_ids in group_roles.items() if expand(role_ids, implied) & granted}

    if federation.group_ids is None:
        return bool(sufficient)
    return not sufficient.isdisjoint(federation.group_ids)


def _updated(grant: Grant, access: Access, memberships: Sequence[Membership], now: datetime) -> Federation:
    assert access.user
    recorded = grant.federation or Federation()
    ends = _ends(memberships)
    has_every_role = access.roles.keys() >= set(grant.role_ids)
    lapse = find_lapse(grant.role_ids, access.sources, memberships)
    if not has_every_role:
        lapse = lapse or recorded.lapse

    # Keystone's cached assignments can name a group whose membership has already lapsed.
    assigning = {id for groups in access.sources.values() for id in groups if id}
    group_ids = ends.keys() | (assigning - _permanent(memberships))

    # A login renews all memberships at one provider, so a current one shows that the absent ones were not mapped.
    shows_last_login = len(access.user.federated) == 1 and any(end > now + _MARGIN for end in ends.values())
    if shows_last_login:
        return Federation(group_ids=tuple(sorted(group_ids)), lapse=lapse)

    if recorded.group_ids is None and not has_every_role:
        return Federation(lapse=lapse)
    return Federation(group_ids=tuple(sorted(group_ids.union(recorded.group_ids or ()))), lapse=lapse)


async def _logged_in_without_groups(keystone: Keystone, grant: Grant) -> bool:
    """Whether the grantor's groups lapsed because of a federated login without them.

    Such a login ends the memberships early and revokes the user's tokens. A shortened TTL does only the former.
    """
    lapse = grant.federation.lapse if grant.federation else None
    if lapse is None or lapse.at is None or lapse.at <= utcnow() + _MARGIN:
        return False

    since = grant.created_at - timedelta(seconds=1)  # Keystone backdates the event
    events = [event for event in await keystone.revocations(int(since.timestamp())) if event.issued_before >= since]
    return any(_revokes_user(event, grant.grantor_user_id) for event in events)


def _revokes_user(event: RevocationEvent, user_id: str) -> bool:
    return event.model_dump(exclude={"issued_before"}, exclude_none=True) == {"user_id": user_id}


def _permanent(memberships: Sequence[Membership]) -> set[str]:
    return {group.id for group in memberships if group.membership_expires_at is None}


def _ends(memberships: Sequence[Membership]) -> dict[str, datetime]:
    return {group.id: group.membership_expires_at for group in memberships if group.membership_expires_at}
