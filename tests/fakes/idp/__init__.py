"""A fake OpenID Connect and SAML 2.0 provider with realms, a login form, a request log and fault injection.

It implements as much of OpenID Connect Core 1.0, RFC 7662 and the SAML 2.0 bindings and profiles as the two Apache
modules use. It can deliberately send unsigned, wrapped, expired or encrypted assertions. For a real provider, see
tests/real/keycloak.py.
"""

from tests.fakes.idp.model import Client, Realm, SamlFault, ServiceProvider, User
from tests.fakes.idp.server import FakeIdp, fake_idp

__all__ = ["Client", "FakeIdp", "Realm", "SamlFault", "ServiceProvider", "User", "fake_idp"]
