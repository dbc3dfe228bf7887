"""Load the plugins from oslo.config, clouds.yaml or the command line."""

from __future__ import annotations

from keystoneauth1.loading import BaseLoader, Opt

from .on_behalf_of import OnBehalfOf
from .service_grant import ServiceGrant


def _shared_options() -> list[Opt]:
    return [
        Opt("auth-url", required=True, help="Authentication URL"),
        Opt("domain-id", required=True, help="Domain ID of the user to act for"),
        Opt("audience", help="Service types at which the token is valid, separated by commas"),
        Opt("scope", help="Role names to narrow the token to, separated by commas"),
        Opt("svid-cert", help="File with the X.509-SVID"),
        Opt("svid-key", help="File with the private key of the X.509-SVID"),
        Opt("bundle", help="File with the CA certificates of the delegation service"),
        Opt("workload-api-socket", help="SPIFFE Workload API address to get the X.509-SVID from"),
    ]


class ServiceGrantLoader(BaseLoader[ServiceGrant]):
    @property
    def plugin_class(self) -> type[ServiceGrant]:
        return ServiceGrant

    def get_options(self) -> list[Opt]:
        return [
            *_shared_options(),
            Opt("grant-id", required=True, help="Service grant to redeem"),
            Opt("assertion-source", help="File or SPIFFE Workload API address to get a JWT-SVID from"),
        ]


class OnBehalfOfLoader(BaseLoader[OnBehalfOf]):
    @property
    def plugin_class(self) -> type[OnBehalfOf]:
        return OnBehalfOf

    def get_options(self) -> list[Opt]:
        return [
            *_shared_options(),
            Opt("token", required=True, secret=True, help="Token to authenticate with"),
            Opt("token-type", help="keystone (default), or access_token to continue from an on-behalf-of token"),
        ]
