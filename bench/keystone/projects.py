"""Time of `plan` and a first `apply --state` for 50 and 500 projects, against OpenTofu with its OpenStack provider.

Both tools manage projects of their own on one real Keystone with OpenLDAP, and on Cinder's real API. Each project gives
roles to two directory groups of its own. The directory is attached before the clock starts. OpenTofu has its default
parallelism, and finds the groups by name, as Moorage does. Each size and repetition starts from an empty cloud.
"""

import json
import os
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import yaml
from tests.real.cloud.services import Services, services
from tests.real.directory import CORP, CORP_PASSWORD, CORP_READER, corp
from tests.real.etcd import built
from tests.real.existing_cloud import CLOUD, REGION, ExistingCloud, existing_cloud
from tools.testbeds.conformance import PROVIDER, SERVERS

from bench.cli.startup import cached_environment
from bench.harness.plan import Plan, alternated
from bench.harness.table import Row, paired
from moorage.keystone.types.project import KIND

ROLES = ("member", "reader")
QUOTAS = {"gigabytes": 500, "volumes": 20}
GOALS = {"first apply": 1, "unchanged plan": 5, "unchanged plan with quotas": 2}
REFERENCE = {"kind": "ExternalKeystone", "name": "cloud"}
TOFU_CONFIG = 'provider_installation {\n  dev_overrides { "terraform-provider-openstack/openstack" = "%s" }\n}\n'
MODULE = """\
terraform {
  required_providers {
    openstack = { source = "terraform-provider-openstack/openstack" }
  }
}

variable "teams" { type = set(string) }
variable "roles" { type = set(string) }
variable "domain" { type = string }
variable "quotas" { type = map(number) }

locals {
  groups = { for pair in setproduct(var.teams, var.roles) : "${pair[0]}-${pair[1]}" => pair }
}

data "openstack_identity_role_v3" "role" {
  for_each = var.roles
  name     = each.key
}

data "openstack_identity_group_v3" "group" {
  for_each  = local.groups
  name      = each.key
  domain_id = var.domain
}

resource "openstack_identity_project_v3" "team" {
  for_each  = var.teams
  name      = each.key
  domain_id = var.domain
}

resource "openstack_identity_role_assignment_v3" "role" {
  for_each   = local.groups
  group_id   = data.openstack_identity_group_v3.group[each.key].id
  project_id = openstack_identity_project_v3.team[each.value[0]].id
  role_id    = data.openstack_identity_role_v3.role[each.value[1]].id
}

resource "openstack_blockstorage_quotaset_v3" "team" {
  for_each   = length(var.quotas) > 0 ? var.teams : []
  project_id = openstack_identity_project_v3.team[each.key].id
  gigabytes  = var.quotas.gigabytes
  volumes    = var.quotas.volumes
}
"""

type Seconds = dict[str, list[float]]
"""The times of one tool, by the names in GOALS."""


@dataclass
class _Tool:
    """A plan exits with 0 only if it has no change."""

    folder: Path
    variables: dict[str, str]
    plan: list[str]
    apply: list[str]
    declare: Callable[[dict[str, int]], None]

    def seconds_of(self, argv: list[str]) -> float:
        started = time.perf_counter()
        done = subprocess.run(argv, cwd=self.folder, env=self.variables, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stdout[-2000:] + done.stderr[-2000:]
        return time.perf_counter() - started


def measure(plan: Plan) -> list[Row]:
    return [row for count in sorted({plan.count(50), plan.count(500)}) for row in _measure(plan, count)]


def _measure(plan: Plan, count: int) -> list[Row]:
    ours: Seconds = {step: [] for step in GOALS}
    peer: Seconds = {step: [] for step in GOALS}

    for repetition in range(plan.long_repetitions):
        with _tools(plan.folder / f"{count}-{repetition}", count) as (moorage, tofu):
            sides = alternated([(moorage, ours), (tofu, peer)], repetition)
            for tool, seconds in sides:
                tool.declare({})
                seconds["first apply"].append(tool.seconds_of(tool.apply))
            for tool, seconds in sides:
                seconds["unchanged plan"].append(tool.seconds_of(tool.plan))

            for tool, _ in sides:
                tool.declare(QUOTAS)
                tool.seconds_of(tool.apply)
            for tool, seconds in sides:
                seconds["unchanged plan with quotas"].append(tool.seconds_of(tool.plan))

    rows = []
    for step, goal in GOALS.items():
        speed = paired(peer[step], ours[step])
        theirs, own = speed.sides("s")
        label = f"{step}, {count} projects, speed against OpenTofu"
        rows.append(Row(label, own, theirs, str(speed), f">= {goal} x", speed.at_least(goal)))
    return rows


@contextmanager
def _tools(folder: Path, count: int) -> Iterator[tuple[_Tool, _Tool]]:
    ours, theirs = ([f"{prefix}-{number}" for number in range(count)] for prefix in ("ours", "peer"))

    with (
        corp(folder / "directory", users=2 * count, more_ldif=_groups_ldif([*ours, *theirs])) as directory,
        existing_cloud(folder / "cloud", domain_configurations_from_database=True) as cloud,
        services(folder / "apis", folder / "plugins", cloud.url) as apis,
    ):
        _register_cinder(cloud, apis)
        apis.start("cinder")

        moorage = _moorage(folder / "moorage", cloud, directory.url, ours)
        yield moorage, _tofu(folder / "tofu", cloud, theirs)

        assignments = cloud.admin("GET", "/role_assignments")["role_assignments"]
        assert sum("group" in item for item in assignments) == 2 * count * len(ROLES)


def _groups_ldif(teams: list[str]) -> str:
    """Give each team a member of its own, because OpenLDAP lists at most 500 of a user's groups."""
    entries = [f"dn: ou=groups,{CORP}\nobjectClass: organizationalUnit\nou: groups\n"]
    for number, team in enumerate(teams):
        member = f"uid=u{number},ou=people,{CORP}"
        for group in (f"{team}-{role}" for role in ROLES):
            entries.append(
                f"dn: cn={group},ou=groups,{CORP}\nobjectClass: groupOfNames\ncn: {group}\nmember: {member}\n"
            )
    return "\n".join(entries)


def _register_cinder(cloud: ExistingCloud, apis: Services) -> None:
    def create(kind: str, **fields: str) -> str:
        return str(cloud.admin("POST", f"/{kind}s", {kind: fields})[kind]["id"])

    project = create("project", name="service", domain_id="default")
    user = create("user", name="cinder", password=cloud.password, domain_id="default")
    for role in cloud.admin("GET", "/roles")["roles"]:
        cloud.admin("PUT", f"/projects/{project}/users/{user}/roles/{role['id']}")

    service = create("service", name="cinder", type="block-storage")
    create("endpoint", service_id=service, url=apis.url("cinder"), interface="public", region_id=REGION)


def _moorage(folder: Path, cloud: ExistingCloud, directory_url: str, teams: list[str]) -> _Tool:
    """Return the tool once it has attached the directory."""

    def write(kind: str, name: str, **fields: object) -> None:
        version = "v1" if kind == "Secret" else KIND.resource.api_version
        manifest = {"apiVersion": version, "kind": kind, "metadata": {"name": name}, **fields}
        (folder / "manifests" / f"{name}.yaml").write_text(yaml.safe_dump(manifest))

    def declare(quotas: dict[str, int]) -> None:
        for team in teams:
            groups = [{"backendRef": {"name": "corp"}, "name": f"{team}-{role}", "roles": [role]} for role in ROLES]
            spec = {"keystoneRef": REFERENCE, "domainName": "corp", "groups": groups}
            write(KIND.kind, team, spec=spec | ({"quotas": {"volume": quotas}} if quotas else {}))

    ldap = {
        "url": directory_url,
        "bindCredentialsSecretRef": {"name": "bind"},
        "suffix": CORP,
        "users": {"treeDN": f"ou=people,{CORP}", "idAttribute": "uid", "nameAttribute": "uid"},
        "groups": {"treeDN": f"ou=groups,{CORP}", "nameAttribute": "cn"},
    }
    credential = {"passwordSecretRef": {"name": "unused"}}
    backend = {"keystoneRef": REFERENCE, "domain": {"name": "corp"}, "type": "LDAP", "ldap": ldap}
    (folder / "manifests").mkdir(parents=True)
    write(
        "ExternalKeystone", "cloud", spec={"authURL": cloud.url, "domainConfig": "API", "adminCredential": credential}
    )
    write("Secret", "bind", stringData={"username": CORP_READER, "password": CORP_PASSWORD})
    write("KeystoneIdentityBackend", "corp", spec=backend)

    command = [sys.executable, "-m", "moorage.cli"]
    options = ["-f", "manifests", "--os-cloud", CLOUD, "--state", "state.json"]
    variables = cached_environment(folder) | {"OS_CLIENT_CONFIG_FILE": str(cloud.clouds_yaml)}
    tool = _Tool(folder, variables, [*command, "plan", *options], [*command, "apply", *options, "--yes"], declare)
    tool.seconds_of(tool.apply)
    return tool


def _tofu(folder: Path, cloud: ExistingCloud, teams: list[str]) -> _Tool:
    [domain] = cloud.admin("GET", "/domains?name=corp")["domains"]

    def declare(quotas: dict[str, int]) -> None:
        values = {"teams": teams, "roles": ROLES, "domain": domain["id"], "quotas": quotas}
        (folder / "terraform.tfvars.json").write_text(json.dumps(values))

    folder.mkdir()
    (folder / "main.tf").write_text(MODULE)
    (folder / ".tofurc").write_text(TOFU_CONFIG % built(SERVERS["tofu-provider"].bin / PROVIDER).parent)

    tofu = str(built(SERVERS["opentofu"].home / "bin/tofu"))
    login = {"OS_CLOUD": CLOUD, "OS_CLIENT_CONFIG_FILE": str(cloud.clouds_yaml)}
    variables = {"PATH": os.defpath, "HOME": str(folder), **login}
    return _Tool(folder, variables, [tofu, "plan", "-detailed-exitcode"], [tofu, "apply", "-auto-approve"], declare)
