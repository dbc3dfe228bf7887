"""Choose the SQL account that mariadb-operator maintains for a `clusterRef`, and its password.

That operator resets the password of an account that exists, and drops the account with its User. Moorage has no login
with which to look first. So it gives a new User a name that nobody else would choose.
"""

from dataclasses import dataclass, field
from typing import Final

from moorage.core.digest import json_digest
from moorage.core.meta import JsonObject, Ref, controlled_by, is_terminating, text_at
from moorage.core.secret import SecretText
from moorage.core.secret_data import SecretFault, secret_text
from moorage.openstack.profile import ServiceInstance
from moorage.openstack.types import Database

_NAME_PREFIX: Final = 23
"""With its suffix, a name has at most 32 characters, which every version of MariaDB and MySQL allows."""


@dataclass(frozen=True, slots=True)
class Account:
    """The login that both the User and the pods get.

    Args:
        password: None while there is no usable one.
        fault: why the declared password is not usable.
        user_uid: that of the User, if it exists.
    """

    name: str
    password: SecretText | None = None
    fault: SecretFault | None = field(default=None, compare=False)
    user_uid: str = ""


def has_static_account(database: Database) -> bool:
    return database.cluster_ref is not None and database.credentials_mode != "Dynamic"


def own_name(service: Ref) -> str:
    """Name the account of a service. The UID is left out, so that a restored service finds its account again."""
    digest = json_digest(["moorage", service.kind, *service.key])
    return f"{service.key.name[:_NAME_PREFIX]}_{digest[:8]}"


def account_of(child: JsonObject) -> str:
    """Return the name of the account that a User or a Grant stands for."""
    return text_at(child, "spec", "username") or text_at(child, "spec", "name") or str(child["metadata"]["name"])


def choose_account(
    instance: ServiceInstance,
    credentials: JsonObject | None,
    user: JsonObject | None = None,
    password_in_effect: SecretText | None = None,
) -> Account:
    """Choose the login for a static `clusterRef`.

    A User of an earlier release or of another operator keeps its account, for as long as it stays on its server.

    Args:
        credentials: the Secret that `database.secretRef` names.
        user: the live User with the service's name.
        password_in_effect: the password in use, which stays while the declared one is not usable.
    """
    name, uid = own_name(instance.owner), ""
    if user is not None and _is_current(instance, user):
        name, uid = account_of(user), user["metadata"]["uid"]

    try:
        return Account(name, _declared_password(instance, credentials, password_in_effect), user_uid=uid)
    except SecretFault as fault:
        return Account(name, password_in_effect, fault, uid)


def _is_current(instance: ServiceInstance, user: JsonObject) -> bool:
    cluster = instance.database.cluster_ref
    assert cluster is not None
    is_on_cluster = text_at(user, "spec", "mariaDbRef", "name") == cluster.name
    return is_on_cluster and controlled_by(user, instance.owner.uid) and not is_terminating(user)


def _declared_password(
    instance: ServiceInstance, credentials: JsonObject | None, in_effect: SecretText | None
) -> SecretText:
    """Read the password, and refuse a new one that the account would get in another form than the pods.

    mariadb-operator puts it into a statement without escaping it, and as UTF-8, while PyMySQL sends Latin-1.
    """
    ref = instance.database.secret_ref
    assert ref is not None
    text = secret_text(credentials, ref.name, "password")

    if SecretText(text) != in_effect and (not text.isascii() or "'" in text or "\\" in text):
        raise SecretFault(
            f'Secret "{ref.name}", key "password": the account would get another password than the pods;'
            " use only ASCII characters, and no apostrophe or backslash"
        )
    return SecretText(text)
