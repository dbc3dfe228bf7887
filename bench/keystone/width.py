"""CPU time and peak memory of commands with the usual input, and with ten times that.

Each figure is one whole process, without its servers. The usual input meets a tenth of the large cloud in
`tests/real/large`, and the tenfold one all of it: real Keystone, MariaDB, memcached and OpenLDAP with their default
limits. The audit runs first, so Keystone's caches are cold. Each size runs once, because the large audit takes minutes.
"""

import json
from collections.abc import Iterator
from itertools import cycle, islice
from pathlib import Path

import yaml
from tests.keystone.external.harness import NAMESPACE
from tests.keystone.plan import clouds
from tests.real.cloud_in_use import ENDPOINTS
from tests.real.large.cost import GROWTH_GOAL, Measured
from tests.real.large.keystone import large_keystone
from tests.real.large.keystone_site import PLAN_HAS_CHANGES, STATE, Site, group

from bench.cli.startup import cached_environment
from bench.harness.plan import Plan
from bench.harness.table import Row, format_number, paired, spread
from moorage.core.meta import JsonObject

SMALLEST_SCALE = 0.1
"""Below this, a tenth of the cloud has too few projects."""

Figure = tuple[str, int, Measured]
"""A label with a placeholder for the size of the input, that size, and the cost."""


def measure(plan: Plan) -> list[Row]:
    scale = max(plan.scale, SMALLEST_SCALE)
    usual, tenfold = _figures(plan, scale / 10), _figures(plan, scale)
    return [row for pair in zip(usual, tenfold, strict=True) for row in _rows(*pair)]


def _rows(usual: Figure, tenfold: Figure) -> Iterator[Row]:
    (label, few, small), (_, many, large) = usual, tenfold
    title = f"{label.format(many)} against {few}"

    ratio = paired([large.cpu], [small.cpu])
    met = ratio.at_most(GROWTH_GOAL)
    yield Row(
        f"{title}, CPU", *ratio.sides("s"), str(ratio), f"<= {GROWTH_GOAL} x", met, {"CPU": spread([large.cpu], "s")}
    )

    ours, peer = (f"{format_number(cost.rss)} MiB" for cost in (large, small))
    yield Row(f"{title}, peak RSS", ours, peer, ours, "-", None, {"RSS": spread([large.rss], "MiB")})


def _figures(plan: Plan, scale: float) -> list[Figure]:
    folder = plan.folder / f"{scale:g}"
    figures: list[Figure] = []

    with large_keystone(folder, scale) as large:
        for steps in (_audit, _manifests, _directories, _provider):
            site = Site(large, _new_folder(folder, steps.__name__), cached_environment(plan.folder))
            figures += steps(site)
    return figures


def _new_folder(parent: Path, name: str) -> Path:
    folder = parent / name.strip("_")
    folder.mkdir()
    return folder


def _audit(site: Site) -> Iterator[Figure]:
    site.moorage("keystone audit --help")  # writes bytecode

    truth = site.large.truth
    audit = site.moorage("keystone audit --quiet -o json", status=1)
    found = [item for item in json.loads(audit.stdout)["findings"] if item["id"] == "federated-admin-without-rule"]
    assert len(found) == len(truth.federated_administrators)
    yield "keystone audit of {} role assignments", len(truth.assignments), audit


def _manifests(site: Site) -> Iterator[Figure]:
    """On one machine, the backends wait for a Keystone that does not exist."""
    backends = _backends(site, 200, roles=5)
    site.declare(*backends)
    for command in ("lint cloud.yaml", "render cloud.yaml --out rendered"):
        site.moorage(f"{command}-warm" if "--out" in command else command)  # writes bytecode
        yield f"{command.split()[0]} of {{}} LDAP backends", len(backends), site.moorage(command)

    namespace = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": NAMESPACE}}
    (site.folder / "backends.yaml").write_text(yaml.safe_dump_all([namespace, *backends]))
    site.moorage("up --detach --data data")
    try:
        yield "apply of {} LDAP backends to one machine", len(backends), site.moorage("apply -f backends.yaml")
        yield "diff of {} LDAP backends", len(backends), site.moorage("diff -f backends.yaml")
        yield "status of {} LDAP backends", len(backends), site.moorage("status -A", status=1)
    finally:
        site.moorage("down --data data")


def _directories(site: Site) -> Iterator[Figure]:
    backends = _backends(site, 100, roles=1)
    site.declare(*backends)
    site.moorage("plan -f cloud.yaml", PLAN_HAS_CHANGES)  # writes bytecode

    yield "plan of {} new LDAP backends", len(backends), site.moorage("plan -f cloud.yaml", PLAN_HAS_CHANGES)
    yield "first apply --state of {} LDAP backends", len(backends), site.moorage(f"apply {STATE} --yes")
    yield "unchanged apply --state of {} LDAP backends", len(backends), site.moorage(f"apply {STATE} --yes")

    login = site.large.directory_login("u0", backends[-1]["metadata"]["name"])
    assert "member" in site.large.roles_on("project-0", login)
    yield "delete --state of {} LDAP backends", len(backends), site.moorage(f"delete {STATE} --yes")


def _provider(site: Site) -> Iterator[Figure]:
    truth = site.large.truth
    projects = islice(cycle(truth.projects), round(990 * truth.scale))

    backend = clouds.oidc("partner", endpoints=ENDPOINTS)
    backend["spec"]["groups"] += [group(f"g{number}", "member", project) for number, project in enumerate(projects)]
    site.declare(backend)

    label = "first apply --state of an OIDC backend with {} groups"
    yield label, len(backend["spec"]["groups"]), site.moorage(f"apply {STATE} --yes --out files")


def _backends(site: Site, full_size: int, *, roles: int) -> list[JsonObject]:
    truth = site.large.truth
    groups = [group("team-0", "member", *truth.projects[:roles])]
    return [site.directory_backend(f"d{number}", groups) for number in range(round(full_size * truth.scale))]
