"""Read the records that earlier releases stored."""

from moorage.core.meta import JsonObject

from .clients.models import Client


def read_client(record: JsonObject) -> Client:
    """Parse a client from the store or the audit log.

    In a record without `unlimited_roles`, an empty ceiling allowed every role. Its grants may depend on that.
    """
    client = Client.model_validate(record)
    if "unlimited_roles" in record or client.delegation is None:
        return client

    return client.model_copy(update={"unlimited_roles": not client.delegation.max_role_ids})
