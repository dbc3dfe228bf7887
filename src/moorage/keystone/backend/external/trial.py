"""Try LDAP settings in a disabled domain of an ExternalKeystone before a working domain gets them."""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from moorage.keystone.backend.state import BackendState, domain_id_of
from moorage.openstack.identity.client import Identity
from moorage.openstack.identity.errors import Forbidden, Refused, ServerFailed

from .state import REFUSED, DirectoryState, UserLookup
from .users import find_user

TRIAL_PREFIX: Final = "moorage-trial-"
_TRIAL_DESCRIPTION: Final = "Moorage tries LDAP settings here, and deletes this domain afterwards."


def trial_domain_name(state: BackendState) -> str:
    return f"{TRIAL_PREFIX}{domain_id_of(state.backend.metadata.uid)}"


async def try_config(state: BackendState, identity: Identity, directory: DirectoryState) -> DirectoryState:
    """A disabled domain allows no logins and has no file. Its ID is new each time, so no worker has cached it."""
    assert directory.desired is not None
    domain = await identity.create_disabled_domain(trial_domain_name(state), _TRIAL_DESCRIPTION)
    try:
        await identity.directory.replace_config(domain.id, directory.desired.config)
    except (Forbidden, Refused, ServerFailed) as error:
        return replace(directory, trial_domain=domain.id, trial=UserLookup(REFUSED, str(error)))
    user = state.directory.user if state.directory else ""
    return replace(
        directory, trial_domain=domain.id, trial=await find_user(identity, domain.id, user, may_list=not user)
    )
