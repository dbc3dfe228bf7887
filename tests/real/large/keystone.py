"""The large cloud's Keystone 30 and OpenLDAP, with their default limits. `keystone_truth` has their contents.

Apache stands in for the identity provider: it turns two request headers into claims.
"""

import fcntl
import hashlib
import json
import shutil
import tempfile
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from tests.real.cloud_in_use import CLIENT_ID, ENDPOINTS, ISSUER, PROVIDERS
from tests.real.database import NAME
from tests.real.directory import CORP, CORP_PASSWORD, CORP_READER, Directory, corp
from tests.real.existing_cloud import ExistingCloud, Response, existing_cloud, migrated_data
from tests.real.large import keystone_truth
from tests.real.large.keystone_truth import DIRECTORY_DOMAIN, EVERYONE, PROVIDER, Truth, actor_id, id_of, unit_claim
from tests.real.mariadb import MariaDb
from tests.real.ports import free_port

from moorage.node.images.store import default_cache

PEOPLE = f"ou=people,{CORP}"
GROUPS = f"ou=groups,{CORP}"
MAPPING = f"{PROVIDER}_openid"

_KEYSTONE_CONF = """\
[auth]
methods = password,token,application_credential,openid
[openid]
remote_id_attribute = OIDC-iss
"""
_APACHE_CONF = f"""\
<LocationMatch /protocols/openid/auth$>
    SetEnvIf X-Test-User (.+) OIDC-sub=$1 OIDC-iss={ISSUER}
    SetEnvIf X-Test-Groups (.+) OIDC-groups=$1
</LocationMatch>
RewriteEngine on
RewriteRule /protocols/openid/websso$ {ENDPOINTS["authorizationEndpoint"]}?client_id={CLIENT_ID} [R=302,L]
"""


@dataclass
class LargeKeystone:
    cloud: ExistingCloud
    directory: Directory
    truth: Truth

    def directory_login(self, user: str, domain: str = DIRECTORY_DOMAIN) -> Response:
        return self.cloud.login(user, f"{user}-password", domain)

    def federated_login(self, user: str) -> Response:
        headers = {"X-Test-User": user, "X-Test-Groups": unit_claim(self.truth.unit_of(user))}
        return self.cloud.request("GET", f"{PROVIDERS}/{PROVIDER}/protocols/openid/auth", headers=headers)

    def roles_on(self, project: str, login: Response) -> set[str]:
        return self.cloud.roles_in({"project": {"id": id_of(project)}}, login)


@contextmanager
def large_keystone(folder: Path, scale: float) -> Iterator[LargeKeystone]:
    """Serve a new copy of the cloud. Its database is seeded once for each scale."""
    truth = Truth(scale)
    options = {"domain_configurations_from_database": True, "data": _seeded_data(truth), "start": False}
    with (
        corp(folder / "directory", users=len(truth.directory_users), more_ldif=_groups_ldif(truth)) as directory,
        existing_cloud(folder / "cloud", **options) as cloud,
    ):
        (cloud.settings / "federation.conf").write_text(_KEYSTONE_CONF)
        (cloud.includes / "federation.conf").write_text(_APACHE_CONF)
        cloud.start()

        cloud.admin("PUT", f"/domains/{id_of(DIRECTORY_DOMAIN)}/config", {"config": domain_config(directory)})
        yield LargeKeystone(cloud, directory, truth)


def domain_config(directory: Directory) -> dict[str, dict[str, str]]:
    ldap = {
        "url": directory.url,
        "user": CORP_READER,
        "password": CORP_PASSWORD.replace("$", "$$"),
        "suffix": CORP,
        "user_tree_dn": PEOPLE,
        "user_id_attribute": "uid",
        "user_name_attribute": "uid",
        "group_tree_dn": GROUPS,
        "group_name_attribute": "cn",
    }
    return {"identity": {"driver": "ldap"}, "ldap": ldap}


def _groups_ldif(truth: Truth) -> str:
    entries = [f"dn: {GROUPS}\nobjectClass: organizationalUnit\nou: groups\n"]
    for name, users in {**truth.teams, EVERYONE: truth.directory_users}.items():
        members = "".join(f"member: uid={user},{PEOPLE}\n" for user in users)
        entries.append(f"dn: cn={name},{GROUPS}\nobjectClass: groupOfNames\ncn: {name}\n{members}")
    return "\n".join(entries)


def _seeded_data(truth: Truth) -> Path:
    """Return MariaDB's data directory, which is cached by a digest of the code that builds it."""
    empty = migrated_data(None)
    inputs = [
        empty.name,
        truth.scale,
        ISSUER,
        *(Path(file).read_text() for file in (__file__, keystone_truth.__file__)),
    ]
    cached = default_cache().with_name(f"large-keystone-{hashlib.sha256(repr(inputs).encode()).hexdigest()[:12]}")

    with cached.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not cached.exists():
            with tempfile.TemporaryDirectory(dir=cached.parent, prefix=".cloud-") as name:
                database = MariaDb(Path(name) / "mariadb", free_port())
                shutil.copytree(empty, database.data)
                database.temporary.mkdir()
                try:
                    database.start()
                    _seed(database, truth)
                finally:
                    database.stop()
                database.data.rename(cached)
    return cached


def _seed(database: MariaDb, truth: Truth) -> None:
    roles = dict(line.split() for line in database.sql(f"SELECT name, id FROM {NAME}.role").splitlines())
    statements = [*_projects(truth), *_provider(truth), *_directory_ids(truth), _assignments(truth, roles)]
    database.sql(";\n".join(statements))


def _projects(truth: Truth) -> Iterator[str]:
    columns = "id, name, domain_id, parent_id, is_domain, enabled, description, extra"
    domains = [(id_of(name), name, "<<keystone.domain.root>>", None, 1) for name in (DIRECTORY_DOMAIN, PROVIDER)]
    projects = [(id_of(name), name, "default", "default", 0) for name in truth.projects]
    units = [(id_of(name), name, id_of(PROVIDER), id_of(PROVIDER), 0) for name in truth.units]
    yield _insert("project", columns, ((*row, 1, "", "{}") for row in (*domains, *projects, *units)))


def _provider(truth: Truth) -> Iterator[str]:
    domain = id_of(PROVIDER)
    yield _insert("identity_provider", "id, enabled, domain_id", [(PROVIDER, 1, domain)])
    yield _insert("idp_remote_ids", "idp_id, remote_id", [(PROVIDER, ISSUER)])
    rules = json.dumps(json.dumps(truth.rules))  # Keystone encodes them twice
    yield _insert("mapping", "id, rules, schema_version", [(MAPPING, rules, "1.0")])
    yield _insert("federation_protocol", "id, idp_id, mapping_id", [("openid", PROVIDER, MAPPING)])

    groups = ((id_of(name), domain, name, "", "{}") for name in truth.departments)
    yield _insert("group", "id, domain_id, name, description, extra", groups)

    users = {actor_id("user", PROVIDER, name): name for name in truth.federated_users}
    yield _insert("user", "id, domain_id, enabled, extra", ((id, domain, 1, "{}") for id in users))
    links = ((id, PROVIDER, "openid", name, name) for id, name in users.items())
    yield _insert("federated_user", "user_id, idp_id, protocol_id, unique_id, display_name", links)


def _directory_ids(truth: Truth) -> Iterator[str]:
    """Keystone stores these IDs when it first reads an entry, which it did to grant the entry a role."""
    actors = [*(("user", name) for name in truth.directory_users), *(("group", name) for name in truth.teams)]
    rows = ((actor_id(kind, DIRECTORY_DOMAIN, name), id_of(DIRECTORY_DOMAIN), name, kind) for kind, name in actors)
    yield _insert("id_mapping", "public_id, domain_id, local_id, entity_type", rows)


def _assignments(truth: Truth, roles: dict[str, str]) -> str:
    rows = (
        (f"{kind.title()}Project", actor_id(kind, domain, actor), id_of(project), roles[role], 0)
        for kind, domain, actor, role, project in truth.assignments
    )
    return _insert("assignment", "type, actor_id, target_id, role_id, inherited", rows)


def _insert(table: str, columns: str, rows: Iterable[Sequence[str | int | None]]) -> str:
    """MariaDB reads the JSON of a text, a number or None as a literal."""
    values = ",".join(f"({json.dumps(row)[1:-1]})" for row in rows)
    return f"INSERT INTO {NAME}.`{table}` ({columns}) VALUES {values}"
