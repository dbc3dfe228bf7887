"""List the credentials, trusts and grants that act with someone's roles. No field with a secret is copied."""

from collections.abc import Iterator, Sequence
from typing import Final

from moorage.core.meta import JsonObject
from moorage.keystone.audit.snapshot import has_ended
from moorage.openstack.identity.requests import member, quoted

from .facts import Facts, read_people
from .model import Person, Role, Row, Source
from .reading import Reading
from .roles import place_of, roles_in_token

_TRUSTS: Final = "/OS-TRUST/trusts"
_OWNERS_ROLES: Final = Role("*", "(the owner's roles)")


def credential_rows(reading: Reading, facts: Facts) -> Iterator[Row]:
    with reading.of(Source.APPLICATION_CREDENTIAL):
        yield from _application_credentials(reading, facts)
    with reading.of(Source.EC2_CREDENTIAL):
        yield from _ec2_credentials(reading, facts)
    with reading.of(Source.TRUST):
        yield from _trusts(reading, facts)


def _rows(facts: Facts, person: Person, source: Source, via: str, item: JsonObject) -> Iterator[Row]:
    scope = (
        place_of(facts, "project", item["project_id"]) if item.get("project_id") else place_of(facts, "system", "all")
    )
    roles = dict.fromkeys(role for listed in item["roles"] for role in roles_in_token(facts, listed["id"]))
    for role in roles:
        yield Row(person, role, scope, source, via, item["id"], expires_at=item.get("expires_at") or "")


def _application_credentials(reading: Reading, facts: Facts) -> Iterator[Row]:
    """Keystone lists them only for each user, and refuses one whose owner has no role or cannot be found."""
    owners = [id for id, person in facts.people.items() if person.state != "missing"]

    def read(id: str) -> list[JsonObject]:
        return reading.whole_list(f"/users/{quoted(id)}/application_credentials")

    for id, items in reading.each("application credential of user", owners, read, is_proven=True).items():
        for item in items:
            if not has_ended(item):
                yield from _rows(facts, facts.person(id), Source.APPLICATION_CREDENTIAL, item["name"], item)


def _ec2_credentials(reading: Reading, facts: Facts) -> Iterator[Row]:
    items = [item for item in reading.items("EC2 credentials", "/credentials", {"type": "ec2"}) if item["project_id"]]
    read_people(reading, facts, {item["user_id"] for item in items})

    for item in items:
        scope = place_of(facts, "project", item["project_id"])
        yield Row(facts.person(item["user_id"]), _OWNERS_ROLES, scope, Source.EC2_CREDENTIAL, item["id"], item["id"])


def _trusts(reading: Reading, facts: Facts) -> Iterator[Row]:
    """A trust without a project has no role, and Keystone shows the roles of the others only one trust at a time."""
    live = [item["id"] for item in reading.items("trusts", _TRUSTS) if item.get("project_id") and not has_ended(item)]
    trusts = reading.each("trust", live, lambda id: member(reading.api.get(f"{_TRUSTS}/{quoted(id)}"), "trust", "id"))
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
