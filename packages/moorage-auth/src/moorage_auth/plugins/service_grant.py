"""The `v4servicegrant` plugin."""

from __future__ import annotations

from collections.abc import Sequence

from moorage_auth.transport import Json

from .base import DelegationPlugin
from .credentials import Credentials


class ServiceGrant(DelegationPlugin):
    """Redeem a grant, and redeem it again before the token expires."""

    def __init__(
        self,
        auth_url: str,
        *,
        grant_id: str,
        domain_id: str,
        audience: str | Sequence[str] | None = None,
        scope: str | Sequence[str] | None = None,
        svid_cert: str | None = None,
        svid_key: str | None = None,
        bundle: str | None = None,
        workload_api_socket: str | None = None,
        assertion_source: str | None = None,
    ) -> None:
        credentials = Credentials(svid_cert, svid_key, bundle, workload_api_socket, assertion_source)
        super().__init__(auth_url, domain_id, credentials, audience, scope)
        self.grant_id = grant_id

    def _form(self) -> Json:
        return {"grant_type": "urn:openstack:params:oauth:grant-type:service-grant", "grant_id": self.grant_id}

    def get_cache_id_elements(self) -> dict[str, str | None]:
        return {**super().get_cache_id_elements(), "grant_id": self.grant_id}
