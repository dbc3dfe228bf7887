"""Turn the results of `openstack service grant check` into lines for a project's member."""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import Literal, NamedTuple

from moorage_auth.transport import Json

from .service_checks import Check, Verdict


class Finding(NamedTuple):
    result: Literal["ok", "warning", "failed", "skipped"]
    subject: str
    detail: str = ""

    def __str__(self) -> str:
        return printable(": ".join(filter(None, self)))


def printable(text: str) -> str:
    """Escape the characters that are not printable. Text that other users choose must not control the terminal."""
    return "".join(character if character.isprintable() else ascii(character)[1:-1] for character in text)


def judge_comparison(comparison: Json) -> Iterator[Finding]:
    for problem in comparison["problems"]:
        yield Finding("failed", "token", problem)
    if not comparison["problems"]:
        yield Finding("ok", "token", "its audience and times are right")

    active = next((grant for grant in comparison["grants"] if not _faults(grant)), None)
    for grant in comparison["grants"]:
        yield from _judge_grant(grant, active)


def _judge_grant(grant: Json, active: Json | None) -> list[Finding]:
    """The findings about one grant. `active` is the grant that a login with the token uses."""
    subject = f"grant {grant['id']} from {grant['grantor']}"
    faults = _faults(grant)

    if active is None:
        return [Finding("failed", subject, fault) for fault in faults]
    if grant is active:
        return [Finding("ok", subject, f"is used, with the roles {', '.join(grant['roles'])}")]
    if faults:
        return [Finding("warning", subject, f"cannot take over: {fault}") for fault in faults]

    changes = [
        Finding("warning", subject, f"a takeover would change the {field} to {', '.join(grant[field]) or 'all'}")
        for field in ("roles", "services")
        if grant.get(field) != active.get(field)
    ]
    return changes or [Finding("ok", subject, "can take over")]


def _faults(grant: Json) -> list[str]:
    faults = [_describe(difference) for difference in grant["differences"]]
    if grant["unusable_reason"]:
        faults.append(f"it cannot be used now ({grant['unusable_reason']})")
    return faults


def _describe(difference: Json) -> str:
    field = difference["field"]
    accepted = " or ".join(map(json.dumps, difference["accepted"]))
    found = difference["found"]

    if found is None:
        return f"{field} must be {accepted}, but the token has no such top-level claim"
    if isinstance(found, (dict, list, float)):
        return f"{field} must be {accepted}, but only a string, an integer or a boolean can match"

    fix = ". Grant again with the issuer's current keys" if field == "kid" else ""
    return f"{field} must be {accepted}, but the token has {json.dumps(found)}{fix}"


def judge_api(check: Check, verdict: Verdict) -> Finding:
    subject = check.service
    if check.region:
        subject += f" in {check.region}"
    if check.calls:
        subject += f", calling {check.calls}"

    if verdict.warning:
        return Finding("warning", subject, verdict.warning)
    if verdict.result == "ok":
        return Finding("ok", subject)
    if verdict.result == "skipped":
        return Finding("skipped", subject, verdict.detail)
    return Finding("failed", subject, f"{verdict.detail}. For the cloud's operator: {verdict.fix}")
