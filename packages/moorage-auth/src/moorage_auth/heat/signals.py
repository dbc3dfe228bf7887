"""Check a stack's grant before Heat accepts a signal, such as a scaling webhook.

Heat answers a signal with 200 and handles it in the background, where a failure reaches only the engine's log.
"""

from __future__ import annotations

import functools
from typing import Any

from heat.common import exception
from heat.common.context import RequestContext, request_context
from heat.engine.service import EngineService
from heat.engine.stack import Stack
from heat.objects.event import Event
from heat.objects.stack import Stack as StackRecord

from .authority import Problem, find_problem, stored_trust_id
from .errors import as_heat_errors
from .records import MAX_EVENT_LENGTH


def install() -> None:
    resource_signal = EngineService.resource_signal

    @functools.wraps(resource_signal)
    def check_and_signal(
        engine: Any, context: Any, stack_identity: Any, resource_name: str, details: Any, sync_call: bool = False
    ) -> Any:
        if not (isinstance(details, dict) and "unset_hook" in details):  # clearing a breakpoint needs no authority
            request_context(_require_authority)(engine, context, stack_identity)
        return resource_signal(engine, context, stack_identity, resource_name, details, sync_call)

    EngineService.resource_signal = check_and_signal


def _require_authority(engine: Any, context: Any, stack_identity: Any) -> None:
    record = engine._get_stack(context, stack_identity)  # checks that the caller may see the stack
    admin = RequestContext(is_admin=True, overwrite=False)
    root = StackRecord.get_by_id(admin, StackRecord.get_root_id(admin, record.id)) if record.owner_id else record
    trust_id = root and stored_trust_id(admin, root)
    with as_heat_errors():
        problem = trust_id and find_problem(trust_id)
    if problem:
        _report(Stack.load(admin, stack=root), problem)
        raise exception.Forbidden(action=f"this signal. {problem}")


def _report(stack: Any, problem: Problem) -> None:
    """Show the problem to the owner.

    A dead grant becomes the stack's status, which the next update resets. Anything else becomes an event.
    """
    message = f"{problem}."
    # Only convergence guards a status against a concurrent operation, and a suspended stack must remain resumable.
    is_idle = stack.convergence and stack.status == stack.COMPLETE and stack.action not in (stack.SUSPEND, stack.DELETE)
    if problem.dead and is_idle:
        stack.state_set(stack.CHECK, stack.FAILED, message)
        if stack.defer_state_persist():  # Heat 25 leaves this status to the release of a lock, which nobody holds
            stack._persist_state()
        return

    # A repeating alarm must not push the stack's history out of its limited list of events.
    latest = Event.get_all_by_stack(stack.context, stack.id, limit=1)  # newest first
    if not latest or latest[0].resource_status_reason != message[:MAX_EVENT_LENGTH]:
        stack._add_event("SIGNAL", stack.FAILED, message)
