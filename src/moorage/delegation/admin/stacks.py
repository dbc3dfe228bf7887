"""Report the Heat stacks that would lose roles under a grant, cannot move to one, or have roles that lapse."""

from collections import Counter, defaultdict
from collections.abc import Sequence
from contextlib import suppress
from functools import cache, partial

from moorage.console.batch import Batch
from moorage.core.errors import InputError
from moorage.core.meta import JsonObject
from moorage.delegation.grants.models import Lapse
from moorage.delegation.roles import Ceiling
from moorage.openstack.clouds.responses import Absent

from .cloud import Cloud
from .heat_templates import Finding, needs_trust
from .lapses import OwnerLapses
from .trusts import trust_label, user_name


def trusts_of(cloud: Cloud, trusts: Sequence[JsonObject], trustee: str, batch: Batch) -> list[JsonObject]:
    """Select the trusts of a trustee, given by ID or name, and add the name of each one's `trustor`."""
    held = [trust for trust in trusts if trustee in (trust["trustee_user_id"], trust["trustee"])]
    name_of = cache(partial(user_name, cloud))

    named = []
    for trust in batch.each(held, trust_label):
        with batch.attempt():
            named.append(trust | {"trustor": name_of(trust["trustor_user_id"])})
    return named


def report(cloud: Cloud, trusts: Sequence[JsonObject], ceiling: Ceiling, batch: Batch) -> list[JsonObject]:
    """Describe the stacks that need attention. Those that cannot be read remain in `batch`."""
    stacks = list_stacks(cloud)
    lost = lost_roles(stacks, trusts, ceiling)
    lapses = OwnerLapses(cloud, trusts)

    rows = []
    for stack in batch.each(stacks, lambda stack: f"stack {stack['id']}"):
        with batch.attempt():
            lapse = lapses.of(stack["project"], stack["stack_owner"])
            with suppress(Absent):  # just deleted
                rows.append(_row(stack, lost[stack["id"]], _search_templates(cloud, stack), lapse))
    return [row for row in rows if row["notes"]]


def lost_roles(stacks: Sequence[JsonObject], trusts: Sequence[JsonObject], ceiling: Ceiling) -> dict[str, list[str]]:
    """The roles above the ceiling, by stack ID.

    Heat shows who created a stack, but not its trust. A user with more trusts than stacks has updated another user's
    stack, so their roles count for every stack of the project.
    """
    stack_counts = Counter((stack["project"], stack["stack_owner"]) for stack in stacks)
    trust_counts = Counter((trust["project_id"], trust["trustor"]) for trust in trusts)

    by_owner: dict[tuple[str, str], set[str]] = defaultdict(set)
    by_project: dict[str, set[str]] = defaultdict(set)
    for trust in trusts:
        owner = (trust["project_id"], trust["trustor"])
        roles = {role["name"] for role in trust["roles"] if not ceiling.allows(role["id"], role["name"])}
        by_owner[owner] |= roles
        if trust_counts[owner] > stack_counts[owner]:
            by_project[trust["project_id"]] |= roles

    return {
        stack["id"]: sorted(by_owner[stack["project"], stack["stack_owner"]] | by_project[stack["project"]])
        for stack in stacks
    }


def list_stacks(cloud: Cloud, **filters: str) -> list[JsonObject]:
    stacks: list[JsonObject] = []
    query: JsonObject = {"show_hidden": "true", "limit": 200, **filters}
    while page := cloud.read_heat("stacks", query=query)["stacks"]:
        stacks += page
        query = query | {"marker": page[-1]["id"]}

    # Heat names the project only when it lists all of them.
    if any("project" not in stack for stack in stacks):
        raise InputError("credentials", "Heat lists only this project's stacks", "Use an administrator's account")
    return stacks


def _search_templates(cloud: Cloud, stack: JsonObject) -> list[Finding]:
    read = partial(cloud.read_heat, "stacks", stack["stack_name"], stack["id"])
    return needs_trust(read("template"), read("files"), [read("environment").get("resource_registry", {})])


def _row(stack: JsonObject, roles: list[str], findings: Sequence[Finding], lapse: Lapse | None) -> JsonObject:
    always = [finding.subject for finding in findings if finding.always]
    conditional = [finding for finding in findings if finding.subject not in always]

    notes = [f"Heat may not hold {role}" for role in roles]
    notes += [str(finding) for finding in findings if finding.always]
    notes += [f"{finding} (only with reauthentication_auth_method = trusts)" for finding in conditional]
    if lapse:
        notes.append(lapse.notice)

    is_suspended = stack["stack_status"].startswith("SUSPEND_")
    if is_suspended:
        notes.append("the stack is suspended; resume it before the update that moves it")

    return {
        "stack_id": stack["id"],
        "stack_name": stack["stack_name"],
        "project_id": stack["project"],
        "owner": stack["stack_owner"],
        "lost_roles": roles,
        "needs_trust": always,
        "needs_trust_with_reauthentication": [finding.subject for finding in conditional],
        "membership_lapses": lapse is not None,
        "suspended": is_suspended,
        "notes": notes,
    }
