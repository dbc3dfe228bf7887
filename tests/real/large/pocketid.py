"""The large cloud's Pocket-ID: the fake, with a real PostgreSQL that orders and pages its lists.

Ten teams run the same applications under the same names. Half of the clients were created within one second, as in a
database that was migrated from SQLite. Most users and groups come from a university's directory.
"""

import json
import urllib.request
import uuid
from contextlib import contextmanager
from dataclasses import dataclass, replace

from tests.fakes.pocketid import API_KEY, Fake, running
from tests.fakes.pocketid.model import Api, Grant, Group, User
from tests.real.postgres import postgres

CLIENTS = 1000
DIRECTORY_USERS = 10_000
DIRECTORY_GROUPS = 500
GROUPS_PER_USER = 8
LOCAL_USERS = 200
TEAMS = 10


@dataclass(frozen=True)
class LargePocketID:
    """`clients`, `local_users` and `local_groups` are the IDs of the objects that the directory does not manage."""

    fake: Fake
    url: str
    clients: set[str]
    local_users: set[str]
    local_groups: set[str]


class PostgresPages:
    """Select a page with the server's query: `ORDER BY` one column, with `LIMIT` and `OFFSET`."""

    def __init__(self, database):
        self._database = database
        self._tables = {}

    def __call__(self, rows, key, down, offset, limit):
        values = tuple(str(_text(key(row))) if key else "" for row in rows)
        order = f"ORDER BY value {'DESC' if down else 'ASC'}" if key else ""

        positions = self._database.sql(f"SELECT * FROM {self._table(values)} {order} LIMIT {limit} OFFSET {offset}")
        return [rows[int(line.split("\t")[0])] for line in positions.splitlines()]

    def _table(self, values):
        if values not in self._tables:
            name = self._tables[values] = f"list{len(self._tables)}"
            lines = "".join(f"{position}\t{value}\n" for position, value in enumerate(values))
            columns = "position integer, value text"
            self._database.sql(
                f"CREATE TABLE {name} ({columns});\nCOPY {name} FROM STDIN;\n{lines}\\.\nANALYZE {name};"
            )
        return self._tables[values]


def _text(value):
    return value.decode() if isinstance(value, bytes) else f"{value:020}"


@contextmanager
def large_pocketid(folder, scale):
    fake = Fake(config={"ldapEnabled": "true"})
    with postgres(folder) as database, running(fake) as url:
        _add_directory(fake.store, scale)
        users, groups = _add_teams(fake.store, scale)
        _add_clients(fake, url, scale, groups)

        fake.select_page = PostgresPages(database)
        fake.journal.clear()
        yield LargePocketID(fake, url, set(fake.store.clients), set(users), set(groups))


def _add_user(store, name, ldap_id=None):
    names = {"username": name, "firstName": "Given", "lastName": name.title(), "displayName": f"Given {name.title()}"}
    flags = {"emailVerified": True, "isAdmin": False, "disabled": False}
    user = User(str(uuid.uuid4()), {**names, **flags, "email": f"{name}@example.org", "locale": None}, ldap_id=ldap_id)
    store.users[user.id] = user
    return user.id


def _add_group(store, name, members, ldap_id=None):
    group = Group(name, name.title(), 0, users=set(members), ldap_id=ldap_id)
    store.groups[group.id] = group
    return group.id


def _add_directory(store, scale):
    users = [_add_user(store, f"s{number:06}", str(uuid.uuid4())) for number in range(round(DIRECTORY_USERS * scale))]
    _add_group(store, "students", users, str(uuid.uuid4()))

    courses = round(DIRECTORY_GROUPS * scale)
    for course in range(courses):
        members = (id for step in range(GROUPS_PER_USER - 1) for id in users[(course + step) % courses :: courses])
        _add_group(store, f"course-{course}", members, str(uuid.uuid4()))


def _add_teams(store, scale):
    users = [_add_user(store, f"staff{number}") for number in range(round(LOCAL_USERS * scale))]
    return users, [_add_group(store, f"team-{team}", users[team::TEAMS]) for team in range(TEAMS)]


def _add_clients(fake, url, scale, groups):
    store = fake.store
    first = _create_template(fake, url)
    api = Api("Orders", "https://orders.example.org", 0)
    store.apis[api.id] = api

    for number in range(round(CLIENTS * scale)):
        id = f"client-{number}"
        settings = first.settings | {"name": f"app-{number // TEAMS % 17}"}
        created = 0 if number % 2 else fake.clock.now()
        store.clients[id] = replace(
            first, id=id, settings=settings, groups={groups[number % TEAMS]}, secrets=[], logos={}, created=created
        )
        if number % 4 == 0:
            store.grants[api.id, id] = Grant(user=True)


def _create_template(fake, url):
    """Let the fake fill in the defaults of a client's settings."""
    body = {"id": "template", "name": "app", "callbackURLs": ["https://app.example.org/cb"], "isGroupRestricted": True}
    headers = {"X-API-Key": API_KEY, "Content-Type": "application/json"}
    with urllib.request.urlopen(urllib.request.Request(url + fake.path("clients"), json.dumps(body).encode(), headers)):
        return fake.store.clients.pop("template")
