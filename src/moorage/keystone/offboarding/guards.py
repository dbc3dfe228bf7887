"""Refuse to offboard the caller, the last administrator or a service account."""

from collections.abc import Callable, Iterator

from moorage.core.errors import RefusedError
from moorage.core.meta import JsonObject
from moorage.core.printable import printable
from moorage.keystone.access.accounts import Account, Source
from moorage.keystone.access.api import Api
from moorage.keystone.access.reader import Reader, read_account, recording
from moorage.keystone.audit.snapshot import is_admin_role
from moorage.openstack.identity.administrators import MAX_CANDIDATES, replacing_scopes, with_implying_roles
from moorage.openstack.identity.requests import member, quoted

from .roles import read_roles, scope_of
from .service_accounts import is_bootstrap_account, service_evidence


def refusal(api: Api, account: Account, *, allow_service_account: bool) -> RefusedError | None:
    if refused := _own_account(api, account) or _last_administrator(api, account):
        return refused

    if not allow_service_account and (why := service_use(api, account)):
        fix = "Check that no service logs in with it, and then pass --allow-service-account"
        return RefusedError(account.label, why, fix)
    return None


def service_use(api: Api, account: Account) -> str:
    """Return why offboarding this account may stop a service, or nothing."""
    # A missing account counts, because a wrong filter may only hide it and its access would be deleted.
    if not account.can_log_in and account.source is not Source.MISSING:
        return ""
    if is_bootstrap_account(account):
        return "is the bootstrap administrator, as whom Moorage and other deployment tools log in"

    reader = Reader(api)
    if evidence := service_evidence(account, read_roles(reader, account), _service_role_ids(api)):
        return printable(f"is a service account, because {evidence}")
    if reader.gaps:
        gap = reader.gaps[0]
        return printable(f"may be a service account, because the {gap.object} could not be read ({gap.reason})")
    return ""


def _own_account(api: Api, account: Account) -> RefusedError | None:
    token = api.access
    parties = (token.trustor_user_id, token.trustee_user_id) if token.trust_scoped else ()
    if account.id in (token.user_id, *parties):
        return RefusedError(account.label, "your own credentials depend on this account", "Ask another administrator")
    return None


def _last_administrator(api: Api, account: Account) -> RefusedError | None:
    if not account.enabled:
        return None

    reader = Reader(api)
    role_ids = _role_ids(reader, is_admin_role)
    held = {role.details["scope"] for role in read_roles(reader, account) if role.details["roleId"] in role_ids}
    if reader.gaps:  # the roles that could not be read may include any
        held.add("system")
    if not held:
        return None

    scopes = replacing_scopes(held)
    if _has_successor(reader, account, role_ids, scopes):
        return None

    if reader.gaps:
        gap = reader.gaps[0]
        why = f"may be the last administrator, because the {gap.object} could not be read ({gap.reason})"
        return RefusedError(account.label, why, "Run this as a user with the admin role on the system")

    why = f"is the last administrator with {scopes[-1]} scope, apart from disabled users and service accounts"
    return RefusedError(account.label, why, "Give another person that role, and let them run this command")


def _service_role_ids(api: Api) -> set[str]:
    return _role_ids(Reader(api), lambda role: role["name"].lower() == "service")


def _role_ids(reader: Reader, matches: Callable[[JsonObject], bool]) -> set[str]:
    """The matching role, and every role that implies it."""
    ids = {role["id"] for role in reader.items("roles", "/roles") if matches(role)}
    return with_implying_roles(ids, reader.items("implied roles", "/role_inferences"))


def _has_successor(reader: Reader, leaver: Account, role_ids: set[str], scopes: tuple[str, ...]) -> bool:
    checked = {leaver.id}
    for id in _candidates(reader, role_ids, scopes):
        if id in checked:
            continue
        if len(checked) > MAX_CANDIDATES:
            break

        checked.add(id)
        with recording(reader.gaps, f"user {id}"):
            if _can_administer(reader, read_account(reader.api, id), role_ids, scopes):
                return True
    return False


def _candidates(reader: Reader, role_ids: set[str], scopes: tuple[str, ...]) -> Iterator[str]:
    """Yield the IDs of the users who may hold one of these roles on one of these scopes.

    The caller comes first, so that usually nothing is listed.
    """
    yield str(reader.api.access.user_id)

    for role_id in sorted(role_ids):
        for assignment in reader.items("administrators", "/role_assignments", {"role.id": role_id}):
            if scope_of(assignment) not in scopes:
                continue

            if "user" in assignment:
                yield assignment["user"]["id"]
            else:
                members = reader.or_gap(reader.members, "administrators", assignment["group"]["id"])
                yield from (user["id"] for user in members)


def _can_administer(reader: Reader, account: Account, role_ids: set[str], scopes: tuple[str, ...]) -> bool:
    if not (account.enabled and _is_enabled(reader.api, "domain", account.domain_id)):
        return False

    roles = read_roles(reader, account)
    if service_evidence(account, roles, _service_role_ids(reader.api)):
        return False

    held = [(role.details["scope"], role.details["scopeId"]) for role in roles if role.details["roleId"] in role_ids]
    return any(scope in scopes and _is_enabled(reader.api, scope, id) for scope, id in held)


def _is_enabled(api: Api, scope: str, id: str) -> bool:
    return scope == "system" or bool(member(api.get(f"/{scope}s/{quoted(id)}"), scope).get("enabled", True))
