"""Build the one login that all controllers use on a Keystone with a lockout policy.

Keystone counts failures without a time window, so no backoff is slow enough: a rejected password is never repeated.
"""

from dataclasses import replace

from moorage.core.meta import JsonObject
from moorage.core.secret import SecretText
from moorage.core.secret_data import secret_bytes
from moorage.keystone.types.service import AdminLogin
from moorage.openstack.identity.client import Login, Tokens


def shared_login(tokens: Tokens, login: Login, record: AdminLogin) -> Login:
    """Return the login that controllers share, at the recorded revision and without retries after a rejection.

    A recorded rejection is restored in `tokens`, because a restart empties them.
    """
    login = replace(login, since=record.revision, retry_rejected=False)
    if record.rejected:
        tokens.restore_rejection(login)
    return login


def password_of(secret: JsonObject) -> SecretText:
    """Read the Secret of the bootstrap Job."""
    return SecretText(secret_bytes(secret, "password").decode(errors="replace"))
