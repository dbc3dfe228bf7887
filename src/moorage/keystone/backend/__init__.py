"""The KeystoneIdentityBackend kind: an LDAP, OIDC or SAML identity source of a Keystone.

`observe` chooses a backend's source of users, `directory` or `federation`, and the `Delivery` of its settings. Each
source has its own state and its own four phases, which are built from the modules that both share.
"""

from functools import partial
from typing import TYPE_CHECKING

from moorage.keystone import SYSTEM

if TYPE_CHECKING:
    from moorage.keystone.types.backend import KIND

    from .admission import ADMISSION
    from .controller import CONTROLLER

__all__ = ["ADMISSION", "CONTROLLER", "KIND", "ROOM"]
__getattr__ = partial(SYSTEM.kind_constant, "KeystoneIdentityBackend")
