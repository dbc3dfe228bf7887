"""Find out who would lose access if an ExternalKeystone got the settings of the temporary domain.

The operator's own searches cover the whole sample, and Keystone confirms each loss that they find. If the operator
cannot reach the directory, Keystone lists the sample and looks all of it up.
"""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import suppress
from itertools import chain, islice, zip_longest

from moorage.keystone.backend.clients.ldap.estimate import Estimate
from moorage.keystone.backend.reconcile.ldap.users import DIRECTORY_ERRORS, groups_of
from moorage.keystone.backend.settings.assignments import group_names
from moorage.keystone.backend.settings.compare.effects import Effect
from moorage.keystone.backend.settings.compare.ldap_options import OptionsEdit
from moorage.openstack.identity.client import Identity
from moorage.openstack.identity.errors import Forbidden, NotFound, ServerFailed
from moorage.openstack.scripts.access_loss import Access, Loss, Person, loss_of
from moorage.openstack.scripts.directory_sample import PEOPLE


async def confirmed_loss(identity: Identity, domain: str, temporary: str, edit: OptionsEdit, own: Estimate) -> Loss:
    today = own.today
    if edit.has_other_source:  # the operator has searched only the new server
        unseen = [name for name in group_names(edit.spec) if name not in today.groups]
        with suppress(*DIRECTORY_ERRORS):  # the edit may replace a server that is down
            today = today._replace(groups=[*today.groups, *await _groups(identity, domain, unseen)])

    hidden = [name for name in today.groups if name not in own.declared.groups]
    groups = [*own.declared.groups, *await _groups(identity, temporary, hidden)]

    unharmed = {name: item for name, item in own.declared.people.items() if item.groups >= today.people[name].groups}
    others = await _people(identity, temporary, today.people.keys() - unharmed.keys())

    declared = Access(groups, unharmed | others)
    return loss_of(today, declared, own.restored if edit.omitted else declared)


async def listed_loss(identity: Identity, domain: str, temporary: str, edit: OptionsEdit) -> Loss:
    """Keystone has only two sets of options to compare, so any loss is put down to an omission that can cause one."""
    may_be_omission = any(Effect.CUTS_ACCESS in edit.effects(name) for name in edit.omitted)
    try:
        today = await _sample(identity, domain, group_names(edit.spec))
    except DIRECTORY_ERRORS:
        if may_be_omission:
            raise
        return Loss()  # the edit may be the repair

    groups = await _groups(identity, temporary, today.groups)
    declared = Access(list(groups), await _people(identity, temporary, today.people))
    return loss_of(today, declared, today if may_be_omission else declared)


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
    """Keystone derives its IDs from the domain, so they cannot be compared."""
    people = {}
    for name in names:
        for user in await identity.directory.users(domain, name):
            if user.enabled and not user.is_local:
                people[name] = Person("", await groups_of(identity, user))

    return people
