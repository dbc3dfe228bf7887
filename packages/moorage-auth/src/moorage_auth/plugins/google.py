"""Log in with Google's device flow, which differs from RFC 8628 in a member's name and in its status codes."""

from __future__ import annotations

import logging
import time
from typing import Any

from keystoneauth1 import exceptions
from keystoneauth1.identity.v3 import OidcAccessToken
from keystoneauth1.loading import BaseFederationLoader, Opt
from keystoneauth1.session import Session

LOG = logging.getLogger(__name__)
_GRANT = "urn:ietf:params:oauth:grant-type:device_code"
_INTERVAL = 5


class GoogleDevice(OidcAccessToken):
    def __init__(
        self, *, client_id: str, client_secret: str, discovery_endpoint: str, openid_scope: str, **options: Any
    ):
        self._token_type = options.pop("access_token_type", None) or "id_token"
        super().__init__(access_token="", **options)

        self._device_request = {"client_id": client_id, "scope": openid_scope}
        self._token_request = {"client_id": client_id, "client_secret": client_secret, "grant_type": _GRANT}
        self._discovery_url = discovery_endpoint

    def get_unscoped_auth_ref(self, session: Session) -> Any:
        endpoints = session.get(self._discovery_url, authenticated=False).json()
        url = endpoints["device_authorization_endpoint"]
        device = session.post(url, data=self._device_request, authenticated=False, log=False).json()
        LOG.warning("To authenticate, enter the code %s at %s", device["user_code"], device["verification_url"])

        self.access_token = self._wait_for_token(session, endpoints["token_endpoint"], device)
        return super().get_unscoped_auth_ref(session)

    def _wait_for_token(self, session: Session, url: str, device: dict[str, Any]) -> str:
        form = {**self._token_request, "device_code": device["device_code"]}
        interval = device.get("interval", _INTERVAL)
        deadline = time.monotonic() + device["expires_in"]

        while time.monotonic() < deadline:
            time.sleep(interval)
            response = session.post(url, data=form, authenticated=False, log=False, raise_exc=False, redirect=False)
            if response.status_code == 200:
                return str(response.json()[self._token_type])

            is_json = "json" in response.headers.get("Content-Type", "")
            error = response.json().get("error") if is_json else response.status_code
            if error == "slow_down":
                interval += _INTERVAL
            elif error != "authorization_pending":
                raise exceptions.AuthorizationFailure(f"Google refused the device login: {error}")

        raise exceptions.AuthorizationFailure("The code expired before it was entered. Run the command again")


class GoogleDeviceLoader(BaseFederationLoader):  # type: ignore[type-arg]
    @property
    def plugin_class(self) -> type[GoogleDevice]:
        return GoogleDevice

    def get_options(self) -> list[Opt]:
        return [
            *super().get_options(),
            Opt("client-id", required=True, help="OAuth 2.0 Client ID"),
            Opt("client-secret", required=True, secret=True, help="OAuth 2.0 Client Secret"),
            Opt("discovery-endpoint", required=True, help="URL of the OpenID Connect discovery document"),
            Opt("openid-scope", required=True, help="OpenID Connect scopes, separated by spaces"),
            Opt("access-token-type", help="Token to send to Keystone: access_token or id_token"),
        ]
