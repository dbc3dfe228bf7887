"""keystoneauth1 plugins with which a service acts for a user."""

from .forwarding import exchange_or_forward
from .on_behalf_of import OnBehalfOf
from .service_grant import ServiceGrant

__all__ = ["OnBehalfOf", "ServiceGrant", "exchange_or_forward"]
