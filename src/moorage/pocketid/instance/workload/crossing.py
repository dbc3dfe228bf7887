"""Describe the upgrade from version 2 to 3: the backup to take, what it would break, and what was not checked."""

import string
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import fields
from typing import Final

from moorage.core.edits import Edit, HeldChange, revision_of
from moorage.core.invisible import escaped
from moorage.pocketid.instance.state import Inventory
from moorage.pocketid.rest.claims import DELETED_BY_UPGRADE
from moorage.pocketid.rest.models import Client, Group, User, audience, is_insecure_callback, reserved_resources
from moorage.pocketid.types.instance import PocketIDInstance

from . import pods, security
from .children import ENCRYPTION_KEY, name_of
from .environment import uses_admin_page
from .server_settings import is_admin_page_setting, startup_errors
from .storage import Storage
from .version_3 import SQLITE_FILE, TRUE

_ASCII_LOWERCASE: Final = str.maketrans(string.ascii_uppercase, string.ascii_lowercase)
_MOST_NAMES: Final = 10


def held_crossing(instance: PocketIDInstance, inventory: Inventory, storages: Iterable[Storage]) -> HeldChange:
    """Build the hold. `storages` are the running and the declared storage, as far as they are known.

    The revision covers the findings and the generation, so an annotation forces only what its author was shown.
    """
    env = pods.desired_env(instance, partial=True)
    storages = list(storages)
    blockers = [*_blockers(env, inventory, storages), *(error.message for error in startup_errors(instance))]
    effects = [*_effects_on_objects(env, inventory), *_effects_on_settings(instance, env)]
    unchecked = list(_unchecked(instance, env, inventory, storages))

    sentences = [
        f"spec.image: {instance.spec.image} migrates the data to version 3, and only a backup leads back",
        f"Back up {', '.join(_backup(instance, storages))}",
        "Its first start downloads the upgrade tool from github.com",
    ]
    for heading, items in (("Fix first", blockers), ("Effects", effects), ("Not checked", unchecked)):
        if items:
            sentences.append(f"{heading}: {'; '.join(items)}")
    if not (blockers or effects or unchecked):
        sentences.append("The APIs, clients, groups, users and settings show nothing that it would break")

    message = ". ".join(sentences)
    revision = revision_of([Edit("spec.image", str(instance.metadata.generation), message, "")])
    return HeldChange("UnsafeEdit", "" if blockers else revision, message, ("spec.image",))


def _backup(instance: PocketIDInstance, storages: list[Storage]) -> Iterator[str]:
    """The upgrade also moves the uploaded files, so the database alone is no full backup."""
    for storage in storages[:1]:
        if storage.volume is not None:
            yield f'the volume "{storage.volume.source}"' if storage.volume.source else "the pod's data folder"
        if not storage.sqlite_file:
            yield "the database"
        if storage.files.startswith("bucket"):
            yield f"the {storage.files}"
    yield f'the encryption key (Secret "{name_of(instance, ENCRYPTION_KEY)}", or your own source)'


def _blockers(env: Mapping[str, str], inventory: Inventory, storages: list[Storage]) -> Iterator[str]:
    """Yield the reasons for which the server would not start, or would start without its data."""
    reserved = reserved_resources(env.get("APP_URL") or "http://localhost:1411")
    apis = (api.name for api in inventory.apis or () if audience(api.resource).lower() in reserved)
    yield from _about("delete the APIs whose resource version 3 reserves, or it never starts", apis)

    if any(storage.sqlite_file not in ("", SQLITE_FILE) for storage in storages):
        yield f"rename the SQLite file to {SQLITE_FILE} on version 2, because version 3 opens no other"


def _effects_on_objects(env: Mapping[str, str], inventory: Inventory) -> Iterator[str]:
    users = inventory.users or ()
    groups = inventory.groups or ()

    owners: list[tuple[str, User | Group]] = [(f"user {user.username}", user) for user in users]
    owners += [(f"group {group.name}", group) for group in groups]
    claims = (
        f"{item.key} of {name}" for name, owner in owners for item in owner.claims if item.key in DELETED_BY_UPGRADE
    )
    yield from _about("these claims are deleted", claims)

    # The upgrade tool ignores the case of ASCII letters only.
    sharing = _conflicts((user.email.translate(_ASCII_LOWERCASE), user.username) for user in users if user.email)
    names = (" and ".join(sorted(item)) for item in sharing.values())
    yield from _about("of the users whose emails differ only in case, just the verified or oldest keeps it", names)

    keys = _conflicts((claim.key, claim.value) for group in groups for claim in group.claims)
    yield from _about("these claims become lists for users whose groups set them differently", keys)

    if env.get("ALLOW_INSECURE_CALLBACK_URLS") not in TRUE:
        clients = (client.name for client in inventory.clients or () if _has_insecure_callback(client))
        yield from _about("logins fail at http callbacks, unless spec.allowInsecureCallbackUrls is true", clients)


def _effects_on_settings(instance: PocketIDInstance, env: Mapping[str, str]) -> Iterator[str]:
    if uses_admin_page(instance):
        yield from _about("these variables begin to override the admin page", filter(is_admin_page_setting, env))
        if env.get("LDAP_ENABLED") == "true":
            yield "the LDAP sync begins to use spec.ldap, and replaces the users and groups that do not match it"

    may_send_codes = uses_admin_page(instance) or env.get("EMAIL_LOGIN_CODES", "disabled") != "disabled"
    if may_send_codes and "EMAIL_LOGIN_CODES_FOR_ADMINS" not in env:
        yield "administrators cannot request login codes by email without emailNotifications.loginCodesForAdmins"
    if env.get("SMTP_HOST"):
        yield "administrators can always send login codes, and each user chooses their own notifications"

    if security.runs_as_root(instance):
        yield f"the server no longer leaves root by itself, so set runAsUser to {security.UID}"
    if env.get("DISABLE_ANIMATIONS") == "true":
        yield "ui.disableAnimations is ignored"
    if env.get("ACCENT_COLOR", "default") != "default" and "APPEARANCE" not in env:
        yield "ui.accentColor is ignored, so set ui.appearance"


def _unchecked(
    instance: PocketIDInstance, env: Mapping[str, str], inventory: Inventory, storages: list[Storage]
) -> Iterator[str]:
    unread = (item.name for item in fields(inventory) if getattr(inventory, item.name) is None)
    yield from _about("the objects that the running server did not list", unread)

    if not pods.desired_env(instance):
        yield "the variables of envFrom, which may need SMTP_ENABLED and SESSION_DURATION=60"
    if env.get("APP_URL") == pods.REFERENCE:
        yield "whether an API has the resource APP_URL/api, with which version 3 never starts"
    if any(not storage.database or storage.database.startswith("source") for storage in storages):
        yield f"the database address, which for SQLite must become the folder of {SQLITE_FILE}"


def _has_insecure_callback(client: Client) -> bool:
    return any(map(is_insecure_callback, client.raw.get("callbackURLs") or ()))


def _conflicts(pairs: Iterable[tuple[str, str]]) -> dict[str, set[str]]:
    """Group values by key, and keep the keys that have several."""
    found = defaultdict[str, set[str]](set)
    for key, value in pairs:
        found[key].add(value)
    return {key: values for key, values in found.items() if len(values) > 1}


def _about(finding: str, names: Iterable[str]) -> Iterator[str]:
    """Yield the finding with the names that it applies to, if there are any."""
    found = sorted(escaped(name[:100]) for name in names)
    more = f" and {len(found) - _MOST_NAMES} more" if len(found) > _MOST_NAMES else ""
    if found:
        yield f"{finding} ({', '.join(found[:_MOST_NAMES])}{more})"
