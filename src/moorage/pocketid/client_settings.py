"""The plain settings of an OIDC client, which pass between its spec and the server without conversion.

Reconciliation, the adoption guard and export all read this table, so a new setting needs only a spec field and a row.
"""

from dataclasses import dataclass
from typing import Any, Final

from moorage.pocketid.rest.version import Feature
from moorage.pocketid.types.oidcclient import Spec

_DEFAULTS: Final = Spec()


@dataclass(frozen=True, slots=True)
class Setting:
    """One row of the table.

    Args:
        attribute: its name in `Spec`.
        api_name: its name in Pocket-ID's API.
        protects: turning it off, or raising it if it is a lifetime, weakens the client.
        feature: what the server must support, if older releases ignore the setting.
        empty: the value that is sent when the spec has none.
        standard_only: a metadata document defines it for the clients that have one.
    """

    attribute: str
    api_name: str
    protects: bool = False
    feature: Feature | None = None
    empty: Any = None
    standard_only: bool = False

    @property
    def field(self) -> str:
        """Its name in a manifest."""
        return Spec.model_fields[self.attribute].alias or self.attribute

    @property
    def default(self) -> Any:
        return self.value(_DEFAULTS)

    def value(self, spec: Spec) -> Any:
        declared = getattr(spec, self.attribute)
        return self.empty if declared is None else declared


SETTINGS: Final = (
    Setting("launch_url", "launchURL"),
    Setting("requires_reauthentication", "requiresReauthentication", protects=True),
    Setting("requires_pushed_authorization_requests", "requiresPushedAuthorizationRequests", protects=True),
    Setting("skip_consent", "skipConsent"),
    Setting("access_token_duration_minutes", "accessTokenDurationMinutes", protects=True),
    Setting("refresh_token_duration_minutes", "refreshTokenDurationMinutes", protects=True),
    Setting(
        "backchannel_logout_url",
        "backchannelLogoutURL",
        feature=Feature.BACKCHANNEL_LOGOUT,
        empty="",
        standard_only=True,
    ),
)
