"""List the credentials, trusts and grants that act with someone's roles."""

from collections.abc import Iterable, Iterator, Sequence

from moorage.core.meta import JsonObject
from moorage.openstack.audit.findings import Gap

from .collect import read_people
from .facts import Facts
from .model import OWNERS_ROLES, Filters, Person, Row, Source
from .reading import Reading


def credential_rows(reading: Reading, facts: Facts, assigned: Sequence[Row], filters: Filters) -> Iterator[Row]:
    """`assigned` has the admitted roles. Keystone refuses the application credentials of a user without a role."""
    with reading.of(Source.APPLICATION_CREDENTIAL):
        yield from _application_credentials(reading, facts, {row.person for row in assigned})
    with reading.of(Source.EC2_CREDENTIAL):
        yield from _ec2_credentials(reading, facts, assigned, filters)
    with reading.of(Source.TRUST):
        yield from _trusts(reading, facts, filters)

    if reading.items("OAuth1 consumers", "/OS-OAUTH1/consumers"):
        reading.gaps.append(Gap("unsupported", "OAuth1 tokens", "Keystone does not list them for a system reader"))


def _rows(facts: Facts, person: Person, source: Source, via: str, item: JsonObject) -> Iterator[Row]:
    scope = facts.place("project", item["project_id"]) if item.get("project_id") else facts.place("system", "all")
    roles = dict.fromkeys(role for listed in item["roles"] for role in facts.roles_in_token(listed["id"]))
    for role in roles:
        yield Row(person, role, scope, source, via, item["id"], expires_at=item.get("expires_at") or "")


def _in_scope(facts: Facts, items: Iterable[JsonObject], filters: Filters) -> list[JsonObject]:
    """A trust or an EC2 credential without a project has no role."""
    with_project = (item for item in items if item.get("project_id"))
    return [item for item in with_project if filters.admit_scope(facts.place("project", item["project_id"]))]


def _application_credentials(reading: Reading, facts: Facts, owners: Iterable[Person]) -> Iterator[Row]:
    def read(id: str) -> list[JsonObject]:
        return reading.application_credentials(f"application credentials of user {id}", id)

    ids = sorted(person.id for person in owners if person.state != "missing")
    for id, items in reading.each("credential owner", ids, read, is_proven=True).items():
        for item in items:
            yield from _rows(facts, facts.person(id), Source.APPLICATION_CREDENTIAL, item["name"], item)


def _ec2_credentials(reading: Reading, facts: Facts, assigned: Sequence[Row], filters: Filters) -> Iterator[Row]:
    items = _in_scope(facts, reading.or_gap(reading.ec2_credentials, "EC2 credentials"), filters)
    if filters.role:
        holders = {(row.person.id, row.scope.id) for row in assigned}
        items = [item for item in items if (item["user_id"], item["project_id"]) in holders]

    read_people(reading, facts, {item["user_id"] for item in items})

    for item in items:
        via = item["id"] + (f" of trust {item['trust_id']}" if item["trust_id"] else "")
        scope = facts.place("project", item["project_id"])
        yield Row(facts.person(item["user_id"]), OWNERS_ROLES, scope, Source.EC2_CREDENTIAL, via, item["id"])


def _trusts(reading: Reading, facts: Facts, filters: Filters) -> Iterator[Row]:
    listed = _in_scope(facts, reading.or_gap(reading.trusts, "trusts"), filters)
    trusts = reading.each("trust", [item["id"] for item in listed], reading.trust)
    read_people(reading, facts, {item[f"{who}_user_id"] for item in trusts.values() for who in ("trustor", "trustee")})

    for id, item in trusts.items():
        via = f"{id} from {facts.person(item['trustor_user_id'])}"
        yield from _rows(facts, facts.person(item["trustee_user_id"]), Source.TRUST, via, item)


def grant_rows(reading: Reading, facts: Facts, grants: Sequence[JsonObject]) -> Iterator[Row]:
    """Describe the delegation service's usable grants."""
    users = {id for grant in grants for id in (grant["grantor_user_id"], grant["grantee"].get("user_id")) if id}
    read_people(reading, facts, users)

    for grant in grants:
        grantee = grant["grantee"]
        name = str(grant.get("grantee_name") or grantee.get("client_id") or "")
        holder = Person(f"{grantee['type']}:{grantee.get('client_id') or grant['id']}", name, kind=grantee["type"])
        if grantee["type"] == "user":
            holder = facts.person(grantee["user_id"])

        via = f"{grant['id']} from {facts.person(grant['grantor_user_id'])}"
        yield from _rows(facts, holder, Source.GRANT, via, grant | grant["target"])
