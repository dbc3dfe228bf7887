"""Format an explanation for people and for programs."""

from collections.abc import Iterable, Iterator
from typing import Final

from moorage.core.meta import JsonObject
from moorage.core.printable import printable
from moorage.keystone.types.backend import KeystoneIdentityBackend

from .facts import Access, Assignment, Facts, KeystoneUser
from .steps import Explanation, Reason, Status, Step

_INDENT: Final = " " * 19


def to_json(facts: Facts, explanation: Explanation) -> JsonObject:
    access = facts.keystone.access if isinstance(facts.keystone, KeystoneUser) else None
    sources = role_sources(access.assignments if isinstance(access, Access) else ())
    return explanation_json(facts.user, facts.backend, facts.project, explanation) | sources


def role_sources(assignments: Iterable[Assignment]) -> JsonObject:
    """List every role, because a step's message has only the first few."""
    rows = sorted({(item.scope, item.role, item.source) for item in assignments})
    return {"roleSources": [{"role": role, "scope": scope, "source": source} for scope, role, source in rows]}


def explanation_json(user: str, backend: KeystoneIdentityBackend, project: str, explanation: Explanation) -> JsonObject:
    return {
        "user": user,
        "domain": backend.spec.domain.name,
        "backend": str(backend.key),
        "project": project or None,
        "status": explanation.status,
        "reason": explanation.cause.reason if explanation.cause else None,
        "applicationCredentialsStop": explanation.application_credentials_stop,
        "steps": [
            {
                "name": step.name,
                "status": step.status,
                "reason": step.reason,
                "message": step.message,
                "fix": step.fix or None,
            }
            for step in explanation.steps
        ],
    }


def to_text(facts: Facts, explanation: Explanation) -> str:
    lines = [*step_lines(explanation), "", *_conclusion(facts, explanation)]
    return "\n".join(map(printable, lines))


def step_lines(explanation: Explanation) -> Iterator[str]:
    for step in explanation.steps:
        yield f"{step.status:<9}{step.name:<10}{step.message}"
        if step.fix:
            yield f"{_INDENT}{step.fix}."


def verdict_line(user: str, explanation: Explanation) -> str:
    cause = explanation.cause
    if cause is None:
        return f"No step fails for {user}."
    if cause.status is Status.UNKNOWN:
        return f"No step fails for {user}, but not all of them could be checked ({cause.reason})."
    return f"{user} cannot log in ({cause.reason})."


def _conclusion(facts: Facts, explanation: Explanation) -> Iterator[str]:
    cause = explanation.cause

    yield verdict_line(facts.user, explanation)
    if cause is None:
        yield f"Check the password, and that the login names the domain {facts.backend.spec.domain.name}."
        if facts.may_cache:
            yield "Keystone's cache can delay a recent change in the directory, by default for 10 minutes."

    if explanation.application_credentials_stop:
        delay = ", once Keystone's cache of the user expires" if facts.may_cache else ""
        yield f"Their application credentials stop too{delay}."
    elif cause and explanation.application_credentials_stop is not None:
        yield f"Their application credentials still work. {_how_to_stop(cause)}."


def _how_to_stop(cause: Step) -> str:
    if cause.reason is Reason.ACCOUNT_DISABLED:
        return "To stop them, set the user_enabled_* options in spec.extraOptions, so that Keystone reads the flag"
    return "Keystone does not read an expiry, so disable the account to stop them"
