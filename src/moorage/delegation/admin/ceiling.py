"""Edit a client's role ceiling, which the API only replaces as a whole."""

from collections.abc import Collection, Mapping
from contextlib import suppress

from keystoneauth1.exceptions import ClientException

from moorage.core.errors import InputError, MoorageError
from moorage.core.meta import JsonObject
from moorage.delegation.roles import Ceiling

from .cloud import Cloud


def ceiling_of_service(service: JsonObject) -> Ceiling:
    """The ceiling of an entry of `/v4/delegatable-services`."""
    return Ceiling(service["max_role_ids"], service.get("unlimited_roles", False))


def ceiling_of(client: JsonObject) -> list[str]:
    return list((client["delegation"] or {}).get("max_role_ids", ()))


def role_names(cloud: Cloud) -> dict[str, str]:
    """The names of the global roles by ID. Without access to Keystone, roles go by their IDs."""
    with suppress(ClientException, MoorageError):
        return {role["id"]: role["name"] for role in cloud.read_keystone("roles")["roles"]}
    return {}


def edit_ceiling(
    current: Collection[str], add: Collection[str], remove: Collection[str], names: Mapping[str, str]
) -> list[str]:
    """Return the roles to send. An empty ceiling allows most roles, so an edit neither starts nor ends with one."""
    if not current:
        option = "--add-max-role" if add else "--remove-max-role"
        fix = "Pass the whole ceiling, with one --max-role for each role that it may hold"
        raise InputError(option, "the client has no ceiling to edit", fix)
    kept = {id: names.get(id, id) for id in current}
    for role in remove:
        if role not in (*current, *map(names.get, current)):
            raise InputError(
                "--remove-max-role", f"{role} is not in the ceiling", f"Choose from {', '.join(kept.values())}"
            )
    roles = [id for id, name in kept.items() if id not in remove and name not in remove] + list(add)
    if not roles:
        fix = "Use --disable to pause the client, or --unset max-role to allow all roles but admin and service"
        raise InputError("--remove-max-role", "cannot remove the last role", fix)
    return roles


def describe_narrowing(old: Collection[str], new: Collection[str], names: Mapping[str, str]) -> str | None:
    """Say which roles a new ceiling takes away, if any."""

    def listed(ids: Collection[str]) -> str:
        return ", ".join(sorted(names.get(id, id) for id in ids))

    if not new or (old and set(old) <= set(new)):
        return None
    lost = listed(set(old) - set(new)) or "any other role"
    return f"the ceiling is now {listed(new)}, so the client can no longer hold {lost}"
