"""Resolve the names that narrow a review to IDs, so that a typo is refused and a rename changes nothing."""

from collections.abc import Iterable, Iterator

from moorage.core.errors import InputError
from moorage.core.listing import join_limited
from moorage.core.meta import JsonObject
from moorage.core.printable import printable
from moorage.keystone.access.reader import read_account, recording

from .facts import Facts
from .model import Filters
from .reading import Reading


def resolve(reading: Reading, facts: Facts, given: Filters, earlier: Filters) -> Filters:
    """Raise InputError unless each option names exactly one object. One of the `earlier` IDs may be a deleted one's."""

    def only(option: str, text: str, objects: Iterable[JsonObject]) -> str:
        if text in ("", getattr(earlier, option)):
            return text

        found = {item["id"]: _full_name(facts, item) for item in objects if _is_named(facts, item, text)}
        if len(found) == 1:
            return str(next(iter(found)))
        if found:
            choices = join_limited(sorted(f"{name} ({id})" for id, name in found.items()), 5)
            raise InputError(f"--{option}", printable(f"{text} is ambiguous"), printable(f"Name one of {choices}"))

        unread = f" that could be read ({reading.gaps[0].object}: {reading.gaps[0].reason})" if reading.gaps else ""
        why = printable(f"there is no {option} {text}{unread}")
        raise InputError(f"--{option}", why, "Check the spelling, or pass its current name or its ID")

    domain = only("domain", given.domain, facts.domains.values())
    projects = (item for item in facts.projects.values() if domain in ("", item["domain_id"]))
    return Filters(
        project=only("project", given.project, projects),
        domain=domain,
        user=only("user", given.user, _candidates(reading, facts, given.user)),
        role=only("role", given.role, (item for item in facts.roles.values() if not item.get("domain_id"))),
    )


def described(facts: Facts, filters: Filters) -> str:
    """Name the filters for a reader."""
    parts = {
        "project": facts.place("project", filters.project),
        "domain": facts.place("domain", filters.domain),
        "user": f"user {facts.person(filters.user)}",
        "role": f"role {facts.role(filters.role).name}",
    }
    return ", ".join(str(text) for option, text in parts.items() if getattr(filters, option))


def _full_name(facts: Facts, item: JsonObject) -> str:
    return "@".join(filter(None, (item.get("name"), facts.domain_name(item.get("domain_id") or ""))))


def _is_named(facts: Facts, item: JsonObject, text: str) -> bool:
    names = (item.get("name") or "", _full_name(facts, item))
    return text == item["id"] or text.casefold() in map(str.casefold, names)


def _candidates(reading: Reading, facts: Facts, text: str) -> Iterator[JsonObject]:
    """Yield the users whom this may name. One who has left the directory can be named only by their ID."""
    if any(item.get("user", {}).get("id") == text for item in facts.assignments):
        yield {"id": text}
        return

    name, _, suffix = text.rpartition("@")
    named_domains = [id for id, item in facts.domains.items() if item["name"].casefold() == suffix.casefold()]
    searches = [(id, name) for id in named_domains] if name and named_domains else [(id, text) for id in facts.domains]

    ids = set()
    for domain, name in searches:
        what = f"users of domain {facts.domain_name(domain)}"
        ids |= {user["id"] for user in reading.items(what, "/users", {"domain_id": domain, "name": name})}

    # A directory's list repeats the federated users of other domains, under IDs that do not exist.
    for id in sorted(ids or {text}):
        with recording(reading.gaps, f"user {id}"):
            if (account := read_account(reading.api, id)).is_known:
                yield {"id": account.id, "name": account.name, "domain_id": account.domain_id}
