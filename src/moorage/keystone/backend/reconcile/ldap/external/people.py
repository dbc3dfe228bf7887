"""Find out whose access would change if an ExternalKeystone got the settings of the temporary domain.

The operator's own searches cover the whole sample, and Keystone confirms each change that they find. If the operator
cannot reach the directory, Keystone lists the sample and looks all of it up.
"""

from collections.abc import Collection, Iterable
from contextlib import suppress
from itertools import chain, islice, zip_longest
from typing import Final

from moorage.keystone.backend.reconcile.ldap.user_sample import sample_users
from moorage.keystone.backend.reconcile.ldap.users import DIRECTORY_ERRORS, groups_of
from moorage.keystone.backend_settings.compare.effects import Effect
from moorage.keystone.backend_settings.compare.ldap_lost_lines import OptionsEdit
from moorage.openstack.identity.client import Identity
from moorage.openstack.identity.errors import (
    Forbidden,
    GatewayTimeout,
    IncompleteList,
    NotConnected,
    NotFound,
    ServerFailed,
    Unreachable,
)
from moorage.openstack.scripts.access_change import Access, AccessChange, Person, Samples, change_of
from moorage.openstack.scripts.directory_sample import PEOPLE

_UNLISTED: Final = "the directory is too large for Keystone to list, and users outside the sample"


async def confirmed_change(
    identity: Identity, domain: str, temporary: str, edit: OptionsEdit, own: Samples
) -> AccessChange:
    today = own.today
    if edit.has_other_source:  # the operator has searched only the new server
        unseen = [name for name in edit.groups if name not in today.groups]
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
    declared_groups = edit.groups
    try:
        today, is_listable = await _sample(identity, domain, declared_groups)
    except DIRECTORY_ERRORS as error:
        if omitted or isinstance(error, IncompleteList):  # a list that is too long needs no repair
            raise
        return AccessChange()  # the edit may be the repair

    groups = await _groups(identity, temporary, today.groups)
    declared = Access(list(groups), await _people(identity, temporary, today.people))
    if any(Effect.WIDENS_ACCESS in edit.effects(name) for name in edit.changed):
        admitted, stays_listable = await _sample(identity, temporary, declared_groups)
        is_listable &= stays_listable
        declared = declared.joined(admitted)
        unseen = [name for name in declared.people if name not in today.people]
        today = today.joined(Access([], await _people(identity, domain, unseen)))

    change = change_of(Samples(today, declared, today), is_revert=edit.is_revert)
    change = change._replace(
        omission_cuts=change.omission_cuts and Effect.CUTS_ACCESS in omitted,
        omission_widens=change.omission_widens and Effect.WIDENS_ACCESS in omitted,
    )
    return change if is_listable or change.is_mistake else _assuming_the_worst(change, omitted)


def _assuming_the_worst(change: AccessChange, omitted: Collection[Effect]) -> AccessChange:
    """Hold an omission that can change access, because a sample without a full list is too narrow to clear it."""
    if Effect.WIDENS_ACCESS in omitted:
        return change._replace(gains=f"{_UNLISTED} may gain access", omission_widens=True)
    if Effect.CUTS_ACCESS in omitted:
        return change._replace(losses=f"{_UNLISTED} may lose their access", omission_cuts=True)
    return change


async def _sample(identity: Identity, domain: str, declared_groups: Iterable[str]) -> tuple[Access, bool]:
    """Also return whether Keystone can list the domain's users."""
    groups = await _groups(identity, domain, declared_groups)

    sample = await sample_users(identity, domain)
    lists = [sample.users]
    for id in islice(groups.values(), PEOPLE):
        try:
            lists.append(await identity.directory.members(id))
        except Forbidden, NotFound, ServerFailed, IncompleteList:
            continue  # one deleted member can fail a group's list
        except NotConnected:
            raise
        except Unreachable, GatewayTimeout:
            break  # a large group takes Keystone too long, and each further one could occupy another worker

    in_turn = chain.from_iterable(zip_longest(*lists))
    names = dict.fromkeys(user.name for user in in_turn if user and user.enabled)
    people = await _people(identity, domain, islice(names, PEOPLE + len(groups)))
    return Access(list(groups), people), sample.is_listable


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
