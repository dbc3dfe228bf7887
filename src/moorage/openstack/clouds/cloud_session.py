"""The base of the commands' clients, which use the credentials of clouds.yaml or the OS_* variables."""

from typing import Any
from urllib.parse import urlsplit

from keystoneauth1 import exceptions
from keystoneauth1.access import AccessInfo
from keystoneauth1.identity import BaseIdentityPlugin
from openstack.config.cloud_region import CloudRegion
from requests import Response

from moorage.core.errors import InputError, TransportError
from moorage.core.printable import printable
from moorage.core.remote_errors import RemoteError, redact

from .cloud_errors import cause_of, certificate_fix
from .responses import PATIENCE_SECONDS, send


class CloudSession:
    """A client that logs in when it is created. Requests go to `url`, which is Keystone's unless a subclass sets it."""

    service_name = "Keystone"

    def __init__(self, region: CloudRegion) -> None:
        self._session = region.get_session()
        self._secrets = [
            str(value) for name, value in region.auth.items() if name.endswith(("password", "secret", "token"))
        ]
        self._is_rejected = False
        self._auth_url = _identity_url(region)
        """Ends in `/v3`. It is not taken from the catalog, whose addresses may be unreachable from here."""
        self.url = self._auth_url
        self.requests = 0
        self.access = self._log_in()

    def _send_with_token(self, method: str, path: str, **options: Any) -> Response:
        self._log_in()  # renews a token that is about to expire
        response = self._send(method, path, patience=PATIENCE_SECONDS, allow_reauth=False, **options)
        if response.status_code != 401:
            return response

        self._session.invalidate()
        self._log_in()
        return self._send(method, path, patience=PATIENCE_SECONDS, allow_reauth=False, **options)

    def _send(self, method: str, path: str, patience: float = 0, **options: Any) -> Response:
        self.requests += 1
        url, name = (path, "it") if is_absolute(path) else (self.url + path, self.service_name)
        try:  # A redirect would carry the token to another server.
            return send(self._session, url, method, patience=patience, redirect=False, raise_exc=False, **options)
        except exceptions.ConnectTimeout:
            raise self._unreachable(f"{method} {path}", f"{name} did not respond in time") from None
        except exceptions.ConnectionError as error:
            why = cause_of(error) if certificate_fix(error) else "the connection failed or broke"
            raise self._unreachable(f"{method} {path}", why) from None

    def _unreachable(self, request: str, why: str) -> RemoteError:
        return RemoteError(request, why)

    def _secrets_of(self, response: Response) -> list[str]:
        """The values to mask if the server echoes them."""
        return [*self._secrets, response.request.headers.get("X-Auth-Token", "")]

    def _log_in(self) -> AccessInfo:
        """Return the token's details. A rejected credential is never sent again, so the account is not locked."""
        plugin = self._session.auth
        if not isinstance(plugin, BaseIdentityPlugin):
            raise InputError("auth_type", "does not log in to Keystone", "Use a password or an application credential")
        try:
            if not self._is_rejected:
                return plugin.get_access(self._session)
        except exceptions.Unauthorized:
            self._is_rejected = True
        except exceptions.AuthorizationFailure:
            raise
        except exceptions.ClientException as error:
            raise self._login_failure(error) from None
        fix = "Check the user, its domain, the password or application credential, and that it has a role in the scope"
        raise InputError("credentials", f"Keystone at {self._auth_url} rejected them", fix)

    def _login_failure(self, error: Exception) -> TransportError:
        if fix := certificate_fix(error):
            return TransportError(f"auth_url {self._auth_url}", cause_of(error), fix)

        why = printable(redact(cause_of(error), self._secrets))
        return TransportError(
            f"auth_url {self._auth_url}",
            f"cannot log in: {why}",
            "Check that Keystone is running, and that the address in clouds.yaml or OS_AUTH_URL ends in /v3",
        )


def is_absolute(path: str) -> bool:
    """Whether a request names an address from the catalog, instead of a path of the client's own service."""
    return not path.startswith("/") and "://" in path


def _identity_url(region: CloudRegion) -> str:
    url = region.get_endpoint("identity") or region.auth.get("auth_url") or ""
    if not url.startswith(("http://", "https://")) or "@" in urlsplit(url).netloc:
        fix = "Set it in clouds.yaml or OS_AUTH_URL, like https://cloud.example.org/identity"
        raise InputError("auth_url", "must be an http or https URL without credentials", fix)
    return f"{url.rstrip('/').removesuffix('/v3')}/v3"


def json_of(response: Response) -> Any:
    try:
        return response.json()
    except ValueError, RecursionError:
        return None
