"""Find out whose access would change if an ExternalKeystone got the settings of the temporary domain.

The operator's own searches cover the whole sample, and Keystone confirms each change that they find. If the operator
cannot reach the directory, Keystone lists the sample and looks all of it up.
"""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import suppress
from itertools import chain, islice, zip_longest

from moorage.keystone.backend.reconcile.ldap.users import DIRECTORY_ERRORS, groups_of
from moorage.keystone.backend.settings.assignments import group_names
from moorage.keystone.backend.settings.compare.effects import Effect
from moorage.keystone.backend.settings.compare.ldap_options import OptionsEdit
from moorage.openstack.identity.client import Identity
from moorage.openstack.identity.errors import Forbidden, NotFound, ServerFailed
from moorage.openstack.scripts.access_change import Access, AccessChange, Person, Samples, change_of
from moorage.openstack.scripts.directory_sample import PEOPLE


async def confirmed_change(
    identity: Identity, domain: str, temporary: str, edit: OptionsEdit, own: Samples
) -> AccessChange:
    today = own.today
    if edit.has_other_source:  # the operator has searched only the new server
        unseen = [name for name in group_names(edit.spec) if name not in today.groups]
        with suppress(*DIRECTORY_ERRORS):  # the edit may replace a server that is down
            today = today._replace(groups=[*today.groups, *await _groups(identity, domain, unseen)])

    hidden = [name for name in today.groups if name not in own.declared.groups]
    groups = [*own.declared.groups, *await _groups(identity, temporary, hidden)]

    estimated = own.declared.people
    people = {name: person for name, person in estimated.items() if name not in own.affected}
    for name, person in (await _people(identity, temporary, own.affected)).items():
        people[name] = person._replace(id=estimated.get(name, person).id)

    declared = Access(groups, people)
    return change_of(Samples(today, declared, own.restored if edit.omitted else declared), is_revert=edit.is_revert)


async def listed_change(identity: Identity, domain: str, temporary: str, edit: OptionsEdit) -> AccessChange:
    """Compare by Keystone's lists. With only two sets of options, an omission is blamed for all that it can cause."""
    omitted = {effect for name in edit.omitted for effect in edit.effects(name)}
    declared_groups = group_names(edit.spec)
    try:
        today = await _sample(identity, domain, declared_groups)
    except DIRECTORY_ERRORS:
        if omitted:
            raise
        return AccessChange()  # the edit may be the repair

    groups = await _groups(identity, temporary, today.groups)
    declared = Access(list(groups), await _people(identity, temporary, today.people))
    if any(Effect.WIDENS_ACCESS in edit.effects(name) for name in edit.changed):
        declared = declared.joined(await _sample(identity, temporary, declared_groups))
        unseen = [name for name in declared.people if name not in today.people]
        today = today.joined(Access([], await _people(identity, domain, unseen)))

    change = change_of(Samples(today, declared, today), is_revert=edit.is_revert)
    return change._replace(
        omission_cuts=change.omission_cuts and Effect.CUTS_ACCESS in omitted,
        omission_widens=change.omission_widens and Effect.WIDENS_ACCESS in omitted,
    )


async def _sample(identity: Identity, domain: str, declared_groups: Iterable[str]) -> Access:
    groups = await _groups(identity, domain, declared_groups)

    lists = [await identity.directory.users(domain)]
    for id in islice(groups.values(), PEOPLE):
        with suppress(Forbidden, NotFound, ServerFailed):  # one deleted member can fail a group's list
            lists.append(await identity.directory.members(id))

    in_turn = chain.from_iterable(zip_longest(*lists))
    names = dict.fromkeys(user.name for user in in_turn if user and user.enabled)
    return Access(list(groups), await _people(identity, domain, islice(names, PEOPLE + len(groups))))


async def _groups(identity: Identity, domain: str, names: Iterable[str]) -> dict[str, str]:
    return {name: id for name in names for id in await identity.access.directory_groups(domain, name)}


async def _people(identity: Identity, domain: str, names: Iterable[str]) -> dict[str, Person]:
    """Look up the enabled directory users with these names, and their groups.

    IDs are left empty. Keystone derives them from the domain, so they cannot be compared.
    """
    people = {}
    for name in names:
        for user in await identity.directory.users(domain, name):
            if user.enabled and not user.is_local:
                people[name] = Person("", await groups_of(identity, user))

    return people
