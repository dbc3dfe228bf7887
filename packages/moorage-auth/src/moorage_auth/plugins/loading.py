"""Load the plugins from oslo.config, clouds.yaml or the command line."""

from __future__ import annotations

from typing import Any

from keystoneauth1.exceptions import OptionError
from keystoneauth1.loading import BaseLoader, Opt, get_plugin_loader
from keystoneauth1.plugin import BaseAuthPlugin

from moorage_auth.reference import GrantReference

from .credentials import Credentials
from .on_behalf_of import OnBehalfOf
from .service_grant import ServiceGrant
from .trustee import MAX_REUSE_TIME, SHARED, StoredGrant, Unusable


def _shared_options() -> list[Opt]:
    return [
        Opt("auth-url", required=True, help="Authentication URL"),
        Opt("domain-id", required=True, help="Domain ID of the user to act for"),
        Opt("audience", help="Service types at which the token is valid, separated by commas"),
        Opt("scope", help="Role names to narrow the token to, separated by commas"),
        *_x509_options(),
    ]


def _x509_options() -> list[Opt]:
    return [
        Opt("svid-cert", help="File with the X.509-SVID"),
        Opt("svid-key", help="File with the private key of the X.509-SVID"),
        Opt("bundle", help="File with the CA certificates of the delegation service"),
        Opt("workload-api-socket", help="SPIFFE Workload API address to get the X.509-SVID from"),
    ]


def _assertion_option() -> Opt:
    return Opt("assertion-source", help="File or SPIFFE Workload API address to get a JWT-SVID from")


# BaseLoader takes no type argument in the keystoneauth1 of OpenStack 2024.
class ServiceGrantLoader(BaseLoader):  # type: ignore[type-arg]
    @property
    def plugin_class(self) -> type[ServiceGrant]:
        return ServiceGrant

    def get_options(self) -> list[Opt]:
        return [
            *_shared_options(),
            Opt("grant-id", required=True, help="Service grant to redeem"),
            _assertion_option(),
        ]


class OnBehalfOfLoader(BaseLoader):  # type: ignore[type-arg]
    @property
    def plugin_class(self) -> type[OnBehalfOf]:
        return OnBehalfOf

    def get_options(self) -> list[Opt]:
        return [
            *_shared_options(),
            Opt("token", required=True, secret=True, help="Token to authenticate with"),
            Opt("token-type", help="keystone (default), or access_token to continue from an on-behalf-of token"),
        ]


class TrusteeLoader(BaseLoader):  # type: ignore[type-arg]
    """Redeem `trust_id` if it refers to a grant. Otherwise act as the `password` plugin, so that old trusts work."""

    @property
    def plugin_class(self) -> type[StoredGrant]:
        return StoredGrant

    def get_options(self) -> list[Opt]:
        return [
            Opt("delegation-url", required=True, help="URL of the delegation service's listener that checks the SVID"),
            Opt("identity-url", help="Identity endpoint to use under a grant, instead of the catalog's"),
            Opt("token-reuse-time", type=int, default=0, help="Seconds for which a process shares a grant's token"),
            *_x509_options(),
            _assertion_option(),
            *get_plugin_loader("password").get_options(),
        ]

    def load_from_options(self, **options: Any) -> BaseAuthPlugin:
        url = options.pop("delegation_url", None)
        identity_url = options.pop("identity_url", None)
        svid = {option.dest: options.pop(option.dest, None) for option in (*_x509_options(), _assertion_option())}
        if not url:
            raise OptionError("delegation_url: required by v4trustee; set the URL of the internal listener")
        url = Credentials(**svid).endpoint(url, "delegation_url")
        reuse_time = options.pop("token_reuse_time", None) or 0
        if not 0 <= reuse_time <= MAX_REUSE_TIME:
            raise OptionError(f"token_reuse_time: must be from 0 to {MAX_REUSE_TIME} seconds")
        try:
            reference = GrantReference.parse(options.get("trust_id"))
        except ValueError as error:
            return Unusable(str(error))
        if reference:
            grant = StoredGrant(url, reference, identity_url, **svid)
            return SHARED.share(grant, reuse_time) if reuse_time else grant
        if not options.get("password"):
            return Unusable("password: not set, so v4trustee can use only grants; replace the trust or set a password")
        plugin: BaseAuthPlugin = get_plugin_loader("password").load_from_options(**options)
        return plugin
