"""REST operations on the server's settings."""

from dataclasses import replace
from typing import Final

from .caller import Caller
from .dialect import ADMIN
from .errors import Forbidden, InvalidResponse
from .models import Group, User
from .requests import Call

_PUBLIC: Final = "/api/application-configuration"


class Configuration(Caller):
    _syncs_ldap: bool | None = None

    async def verifies_all_emails(self) -> bool:
        """Whether the server is configured to treat every email address as verified. False if the key may not ask."""
        call = Call("get_application_configuration", "GET", f"{ADMIN}/application-configuration")
        try:
            return await self._setting(call, "emailsVerified") == "true"
        except Forbidden:  # the key lacks the scope config:read
            return False

    async def syncs_ldap(self) -> bool:
        """Whether LDAP is enabled. A server that does not report the setting is assumed to use it."""
        if self._syncs_ldap is None:
            call = Call("get_public_application_configuration", "GET", _PUBLIC)
            self._syncs_ldap = await self._setting(call, "ldapEnabled") != "false"
        return self._syncs_ldap

    async def _without_former_ldap_id[T: (User, Group)](self, item: T) -> T:
        """Drop the LDAP ID that a user or group keeps after LDAP is turned off, because it then protects nothing."""
        return replace(item, ldap_id="") if item.ldap_id and not await self.syncs_ldap() else item

    async def _setting(self, call: Call, name: str) -> object:
        settings = await self.request_json(call)
        if not isinstance(settings, list):
            raise InvalidResponse(call.request, "the response is not a list of settings")
        return next(
            (item.get("value") for item in settings if isinstance(item, dict) and item.get("key") == name), None
        )
