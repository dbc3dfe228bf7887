"""The `moorage mapping` command."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Any

import click

from moorage.cli.options import (
    Output,
    output_option,
)
from moorage.core.errors import InputError
from moorage.core.meta import JsonObject
from moorage.core.printable import printable

if TYPE_CHECKING:
    from moorage.keystone.backend.federation.mapping_trial import Trial
    from moorage.keystone.mapping.engine import Mapped, RuleTrace


@click.group("mapping")
def command() -> None:
    """Test mapping rules without a server.

    Example:  moorage mapping test backend.yaml --claim preferred_username=alice
    """


@command.command("test")
@click.argument("file", help="A backend manifest, a directory with one, mapping JSON, or - for standard input.")
@click.option("--claims", help="File of claims, as JSON, YAML or `NAME: value` lines; - for standard input.")
@click.option("--claim", multiple=True, help="One claim as NAME=VALUE. Separate several values with semicolons.")
@click.option("--name", help="Name of the backend, if FILE contains several.")
@output_option
def try_login(file: str, claims: str | None, claim: tuple[str, ...], name: str | None, output: Output) -> None:
    """Show how Keystone would map these claims.

    Prints why each rule matches or not, then the user, groups and projects. Name claims as in the token or assertion
    (preferred_username) or as in Keystone's environment (HTTP_OIDC_GROUPS, or OIDC-groups for an ExternalKeystone).
    Exits with status 1 if the login would fail.

    Example:  moorage mapping test backend.yaml --claim preferred_username=alice --claim 'groups=dev;ops'
    """
    from moorage.app.mapping import KeystoneMapping, load_rules
    from moorage.keystone.backend.federation.mapping_trial import try_backend, try_rules
    from moorage.keystone.mapping.claim_files import claims_of
    from moorage.keystone.mapping.regex_budget import RegexBudget

    if file == "-" == claims:
        raise InputError("-", "rules and claims cannot both come from standard input", "Put one of them into a file")
    given = claims_of(claims, claim or ())
    found = load_rules(file, name)
    search = RegexBudget().search
    if isinstance(found, KeystoneMapping):
        trial = try_rules(found.rules, given, search, schema_2=found.schema_2)
    else:
        trial = try_backend(found, given, search)
    if output is Output.json:
        click.echo(json.dumps(_wire(trial), ensure_ascii=False))
    else:
        for line in _lines(trial):
            click.echo(printable(line))
    raise click.exceptions.Exit(1 if trial.mapped.failure else 0)


def _wire(trial: Trial) -> JsonObject:
    mapped = trial.mapped
    failure = mapped.failure
    return {
        "matched": list(mapped.matched),
        "user": mapped.user,
        "group_ids": list(mapped.group_ids),
        "group_names": list(mapped.group_names),
        "projects": list(mapped.projects),
        "error": {"code": failure.code, "message": failure.message} if failure else None,
        "rules": [_rule_wire(rule) for rule in mapped.rules],
        "claims": dict(trial.claims),
        "notes": list(trial.notes),
    }


def _rule_wire(rule: RuleTrace) -> JsonObject:
    remote = [
        {"index": item.index, "type": item.type, "matched": item.matched, "why": item.why, "value": item.value}
        for item in rule.remote
    ]
    return {"index": rule.index, "matched": rule.matched, "remote": remote}


def _lines(trial: Trial) -> Iterator[str]:
    mapped = trial.mapped
    for rule in mapped.rules:
        yield f"rule {rule.index}: {'matches' if rule.matched else 'does not match'}"
        for item in rule.remote:
            mark = "yes" if item.matched else "no"
            value = "" if item.value is None else f" = {item.value!r}"
            yield f"  {mark:3} remote[{item.index}] {item.type}{value}: {item.why}"
    for note in trial.notes:
        yield f"note: {note}"
    if mapped.failure:
        yield f"no login: {mapped.failure.code}: {mapped.failure.message}"
    else:
        yield from _identity(mapped, trial.domain)


def _identity(mapped: Mapped, domain: str) -> Iterator[str]:
    user = mapped.user
    where = _domain(user.get("domain")) or domain or "that of the identity provider"
    yield f"user: {user.get('name') or user.get('id')} ({user['type']}), domain {where}"
    if user["type"] == "ephemeral" and (unique_id := user.get("id") or user.get("name")):
        yield f"unique ID: {unique_id} (logins with the same one share an account)"
    if mapped.ignored:
        yield f"note: {len(mapped.ignored)} more users were given and are ignored: the first counts"
    groups = dict.fromkeys(f"{group['name']} in domain {_domain(group['domain'])}" for group in mapped.group_names)
    yield f"groups: {', '.join([*groups, *(f'id {item}' for item in mapped.group_ids)]) or 'none'}"
    for project in mapped.projects:
        roles = ", ".join(role["name"] for role in project.get("roles", ())) or "no role"
        place = f" in domain {_domain(project['domain'])}" if project.get("domain") else ""
        yield f"project: {project['name']}{place}: {roles}"


def _domain(domain: Mapping[str, Any] | None) -> str:
    return str((domain or {}).get("name") or (domain or {}).get("id") or "")
