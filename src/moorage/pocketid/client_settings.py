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
        protects: its default is the weakest value, or a longer lifetime is weaker.
        feature: what the server must support, if older releases ignore the setting.
        empty: the value that is sent when the spec has none, and that a server without the setting implies.
        kept_if_omitted: nothing is sent when the spec has none.
        standard_only: a metadata document defines it for the clients that have one.
    """

    attribute: str
    api_name: str
    protects: bool = False
    feature: Feature | None = None
    empty: Any = None
    standard_only: bool = False
    kept_if_omitted: bool = False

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

    def is_managed(self, spec: Spec) -> bool:
        return not self.kept_if_omitted or getattr(spec, self.attribute) is not None

    def is_stricter(self, value: object, other: object) -> bool:
        """Whether only `value` has the protection, or is the shorter lifetime."""
        if isinstance(self.default, bool):
            protected = not self.default
            return value is protected and other is not protected
        return isinstance(value, int) and isinstance(other, int) and 0 < value < other


SETTINGS: Final = (
    Setting("launch_url", "launchURL"),
    Setting("requires_reauthentication", "requiresReauthentication", protects=True),
    Setting("requires_pushed_authorization_requests", "requiresPushedAuthorizationRequests", protects=True),
    Setting("skip_consent", "skipConsent"),
    Setting("device_code_enabled", "deviceCodeEnabled", protects=True, feature=Feature.DEVICE_CODE, empty=True),
    Setting("token_signing_alg", "tokenSigningAlg", feature=Feature.TOKEN_SIGNING_ALG, empty="", kept_if_omitted=True),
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
PKCE: Final = Setting("pkce_enabled", "pkceEnabled")
PROTECTIONS: Final = (PKCE, *(setting for setting in SETTINGS if setting.protects))
