"""`plan` and `apply --state` with a rule that names a missing role, judged by logins to a real Keystone."""

import re

import pytest
import yaml
from demos.cloud_in_use import CloudCommands
from tests.keystone.plan import clouds
from tests.real.cloud_in_use import ENDPOINTS, ISSUER, cloud_in_use
from tests.real.existing_cloud import CLOUD

from moorage.core.edits import FORCE_ROLLOUT
from moorage.keystone.types.backend import ADOPT

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(900)]
OPTIONS = f"-f cloud.yaml --os-cloud {CLOUD} --state state.json"
APPLY = f"apply {OPTIONS} --out files --yes"
ROLE = "load-balancer_member"


@pytest.fixture(params=[30, 25])
def in_use(request, tmp_path_factory):
    with cloud_in_use(tmp_path_factory.mktemp("mapping"), release=request.param) as running:
        yield running


def declare(site, *roles, force=""):
    local = {"user": {"name": "{0}"}, "group": {"name": "staff", "domain": {"name": "acme"}}}
    if roles:
        local["projects"] = [{"name": "lab", "roles": [{"name": role} for role in roles]}]

    backend = clouds.oidc(roles=(), issuer=ISSUER, endpoints=ENDPOINTS)
    backend["metadata"]["annotations"] = {ADOPT: "true", FORCE_ROLLOUT: force}
    backend["spec"]["domain"]["mode"] = "Adopt"
    backend["spec"]["mappingSchemaVersion"] = "1.0"  # Keystone 25 has no schema 3.0
    backend["spec"]["mappings"] = [{"remote": [{"type": "OIDC-email"}], "local": [local]}]

    documents = [*clouds.prerequisites(site.cloud.url, "API"), backend]
    (site.folder / "cloud.yaml").write_text(yaml.safe_dump_all(documents))


def test_missing_role_stops_no_login_until_forced(in_use, tmp_path):
    site = CloudCommands(tmp_path, in_use.cloud)
    declare(site)
    site.moorage(APPLY)

    declare(site, "member", ROLE)
    assert f"there is no role {ROLE}" in site.show(f"plan {OPTIONS}", status=None)
    refusal = site.show(APPLY, status=1)
    assert in_use.federated_login("ann").status == 201

    declare(site, "member", ROLE, force=re.search(r"rules-\w{8}", refusal)[0])
    assert f"there is no role {ROLE}" in site.show(f"plan {OPTIONS}", status=None)
    assert "MappedObjectMissing" in site.show(APPLY, status=1)
    assert in_use.federated_login("ann").status == 404

    [domain] = in_use.cloud.admin("GET", "/domains?name=acme")["domains"]
    in_use.cloud.admin("POST", "/roles", {"role": {"name": ROLE, "domain_id": domain["id"]}})
    site.moorage(APPLY)
    assert in_use.federated_login("ann").status == 201
