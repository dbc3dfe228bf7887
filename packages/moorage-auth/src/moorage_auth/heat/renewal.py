"""Choose a stack's grant or trust when it is created or updated.

Heat replaces a credential only for another user, before it has read the new template, and never tries the new one. No
extension point sees the stack at these moments, so these wrappers take the job over.
"""

from __future__ import annotations

import functools
import logging
import textwrap
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from heat.common.context import request_context
from heat.engine import resources
from heat.engine.service import EngineService
from heat.engine.stack import Stack
from heat.objects.stack import Stack as StackRecord
from heat.objects.user_creds import UserCreds
from keystoneauth1.exceptions import Forbidden, NotFound, Unauthorized

from moorage_auth.reference import GrantReference

from .authority import stored_trust_id
from .choice import choose, describe, renew
from .errors import as_heat_errors
from .issuer import HeatIssuer
from .options import CONF, grant_client
from .records import MAX_EVENT_LENGTH, replace_credential, stored_credential
from .templates import needs_trust

LOG = logging.getLogger(__name__)


def install() -> None:
    Stack.store = _wrap(Stack.store, _store)
    Stack.load = staticmethod(_wrap(Stack.load, _load))
    EngineService._prepare_stack_updates = _wrap(EngineService._prepare_stack_updates, _prepare_update)
    EngineService.delete_stack = _wrap(EngineService.delete_stack, _delete)


def _wrap(original: Callable[..., Any], wrapper: Callable[..., Any]) -> Callable[..., Any]:
    @functools.wraps(original)
    def method(*arguments: Any, **options: Any) -> Any:
        return wrapper(original, *arguments, **options)

    return method


def _store(store: Callable[..., Any], stack: Any, *arguments: Any, **options: Any) -> Any:
    """Give a new stack its credential. The database assigns the stack's ID only afterwards."""
    if stack.id or stack.user_creds_id or stack.context.trust_id:
        return store(stack, *arguments, **options)

    issuer = HeatIssuer(stack.context, describe(stack.name, None))
    with as_heat_errors():
        choice = choose(issuer, issuer.request(_obstacles(stack)))
    assert choice.new

    stack.user_creds_id = UserCreds.create(issuer.context_of(choice.new)).id
    stack_id = store(stack, *arguments, **options)
    _report(stack, stack.action, choice.notice)
    return stack_id


def _load(load: Callable[..., Any], *arguments: Any, check_refresh_cred: bool = False, **options: Any) -> Any:
    """Turn off Heat's own replacement, which an update or a deletion requests with `check_refresh_cred`."""
    # Nested stacks share the root's credential.
    if not check_refresh_cred or options["stack"].owner_id:
        return load(*arguments, **options)

    # The stored credential may be dead, so the user's own token serves until `_prepare_update` has renewed it.
    stack = load(*arguments, **(options | {"use_stored_context": False}))
    stack.record_to_renew = options["stack"]
    return stack


def _prepare_update(prepare: Callable[..., Any], engine: Any, context: Any, *arguments: Any, **options: Any) -> Any:
    """Renew the credential once Heat has validated the update."""
    template, current, updated = prepare(engine, context, *arguments, **options)
    record = getattr(current, "record_to_renew", None)
    if record is None:  # a preview or a nested stack
        return template, current, updated

    family = [record, *StackRecord.get_all_by_root_owner_id(context, record.id)]
    issuer = HeatIssuer(context, describe(record.name, record.id))
    # The old template counts too: the update deletes its resources, and a rollback restores them.
    request = issuer.request(
        _obstacles(current, updated), busy=any(stack.status == Stack.IN_PROGRESS for stack in family)
    )
    stored = stored_credential(context, record)
    with as_heat_errors():
        notice = renew(issuer, request, stored, functools.partial(replace_credential, context, record, stored))
    _report(current, current.UPDATE, notice)

    current.user_creds_id = record.user_creds_id
    updated.user_creds_id = record.user_creds_id
    if _reauthenticates():
        current = Stack.load(context, stack=record, use_stored_context=True)
    return template, current, updated


def _delete(delete: Callable[..., Any], engine: Any, context: Any, stack_identity: Any) -> Any:
    request_context(_require_reachable)(engine, context, stack_identity)
    return delete(engine, context, stack_identity)


def _require_reachable(engine: Any, context: Any, stack_identity: Any) -> None:
    """Report an outage before a deletion starts, because Heat forgets a grant that it fails to delete at the end."""
    record = engine._get_stack(context, stack_identity)
    if record.owner_id:
        return

    with as_heat_errors(), suppress(ValueError, Unauthorized, Forbidden, NotFound):
        if reference := GrantReference.parse(stored_trust_id(context, record)):
            grant_client(context).show(reference.grant_id)


def _reauthenticates() -> bool:
    return bool(CONF.reauthentication_auth_method == "trusts")


def _obstacles(*stacks: Any) -> list[str]:
    # The registry's public view leaves out the operator's mappings.
    entries = resources.global_env().registry._registry
    global_registry = {name: getattr(entry, "value", None) for name, entry in entries.items()}

    findings = []
    for stack in stacks:
        findings += needs_trust(stack.t.t, stack.t.files, [stack.env.registry.as_dict(), global_registry])
    return sorted({str(finding) for finding in findings if finding.always or _reauthenticates()})


def _report(stack: Any, action: str, notice: str) -> None:
    if notice:
        LOG.warning("Stack %s (%s): %s", stack.name, stack.id, notice)

    for part in textwrap.wrap(notice, MAX_EVENT_LENGTH, break_on_hyphens=False):
        # Clients that wait for a stack would take any other status for the operation's end.
        stack._add_event(action, stack.IN_PROGRESS, part)
