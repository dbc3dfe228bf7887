"""Heat's `keystone_backend`: create and delete grants where Heat would create and delete trusts."""

from __future__ import annotations

import logging
from typing import Any

from heat.engine.clients.os.keystone.heat_keystoneclient import KsClientWrapper
from keystoneauth1.exceptions import NotFound, Unauthorized
from keystoneclient.v3.client import Client  # type: ignore[import-untyped]

from moorage_auth.plugins.trustee import SHARED
from moorage_auth.reference import GrantReference, is_reference

from .choice import choose
from .errors import as_heat_errors, is_proxys_404
from .issuer import HeatIssuer
from .options import CONF, grant_client

LOG = logging.getLogger(__name__)


class GrantBackend(KsClientWrapper):  # type: ignore[misc]
    def __init__(self, context: Any) -> None:
        # Heat passes the region only to its default backend.
        super().__init__(context, context.clients.client_plugin("keystone")._get_region_name())

    def _v3_client_init(self) -> Any:
        if not is_reference(self.context.trust_id):
            return super()._v3_client_init()
        # The base class demands a trust-scoped token. Without a redemption here, a dead grant can still be deleted.
        return Client(
            session=self.session,
            connect_retries=CONF.client_retry_limit,
            interface=self._interface,
            region_name=self.auth_region_name,
        )

    def server_keystone_endpoint_url(self, fallback_endpoint: str) -> str:
        """The address at which guests log in. Heat replaces resources if it differs between two operations."""
        url: str | None = super().server_keystone_endpoint_url(None)

        token = (self.context.auth_token_info or {}).get("token", {})
        is_delegated = is_reference(self.context.trust_id) or "OS-DELEGATION" in token
        if url and is_delegated:
            url = self._keystone_url()
        return url or fallback_endpoint

    def _keystone_url(self) -> str | None:
        """Keystone's own v3 URL, from the catalog of the stack domain's admin, or None if it cannot be found.

        A delegated token's catalog names the delegation service instead.
        """
        if not self.stack_domain:
            return None

        # An endpoint filter may hide some regions from the stack's project.
        regions = {endpoint.region_name for endpoint in self._identity_endpoints(self.context.auth_plugin)}
        for endpoint in self._identity_endpoints(self.domain_admin_auth):
            if endpoint.region_name in regions:
                return str(endpoint.url).rstrip("/").removesuffix("/v3") + "/v3"
        return None

    def _identity_endpoints(self, plugin: Any) -> Any:
        catalog = plugin.get_access(self.session).service_catalog
        return catalog.get_endpoint_data_list(service_type="identity", interface=CONF.server_keystone_endpoint_type)

    def _create_trust_context(self, trustor_user_id: str, trustor_proj_id: str) -> Any:
        """Create a grant or a trust, and return the context that Heat stores for it.

        Heat calls this only without `patch_engine`, and does not say which stack it is for.
        """
        issuer = HeatIssuer(self.context)
        with as_heat_errors():
            choice = choose(issuer, issuer.request())
        assert choice.new

        if choice.notice:
            LOG.warning("A stack of user %s in project %s: %s", trustor_user_id, trustor_proj_id, choice.notice)
        return issuer.context_of(choice.new)

    def create_keystone_trust(self, user_id: str, project_id: str) -> str:
        return str(super()._create_trust_context(user_id, project_id).trust_id)

    def delete_trust(self, trust_id: str) -> None:
        try:
            reference = GrantReference.parse(trust_id)
        except ValueError:
            return  # it names nothing to delete
        if reference is None:
            self._delete_keystone_trust(trust_id)
            return
        SHARED.forget(reference)
        with as_heat_errors():
            grant_client(self.context).delete(reference.grant_id)

    def _delete_keystone_trust(self, trust_id: str) -> None:
        """Heat's own method takes every 404 for a deleted trust, which would leave the trust usable in silence."""
        try:
            self.client.trusts.delete(trust_id)
        except (NotFound, Unauthorized) as error:
            if is_proxys_404(error):
                raise
