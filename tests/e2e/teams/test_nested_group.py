"""A directory group that Keystone cannot list hides only its own roles from a review."""

import json

import pytest
from tests.e2e.teams.site import OTHER_GROUP, site
from tests.keystone.review.harness import named
from tests.real.directory import CORP
from tests.real.existing_cloud import CLOUD

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance]

NESTED = f"""\
dn: cn=faculty,ou=groups,{CORP}
objectClass: groupOfNames
cn: faculty
member: cn={OTHER_GROUP},ou=groups,{CORP}
"""


@pytest.mark.parametrize("release", [30, 25])
def test_removed_administrator_is_lost_beside_a_nested_group(tmp_path, release):
    with site(tmp_path, release, NESTED) as teams:
        group = teams.find("group", "faculty", domain_id=teams.attach_by_hand())["id"]
        user = teams.create("user", name="ann", domain_id="default")
        wiki, billing = (teams.create("project", name=name, domain_id="default") for name in ("wiki", "billing"))
        admin, reader = (teams.find("role", name)["id"] for name in ("admin", "reader"))

        own_roles = [f"/projects/{billing}/users/{user}/roles/{admin}", f"/projects/{wiki}/users/{user}/roles/{reader}"]
        for path in (*own_roles, f"/projects/{wiki}/groups/{group}/roles/{reader}"):
            teams.cloud.admin("PUT", path)
        teams.moorage(f"keystone review --os-cloud {CLOUD} --out old", status=3)

        for path in own_roles:
            teams.cloud.admin("DELETE", path)
        report = json.loads(teams.moorage(f"keystone review --os-cloud {CLOUD} --old old -o json", status=3))

        assert ("ann", "admin", "billing", "direct") in named(report["lost"])
        assert named(report["unconfirmed"]) == {("ann", "reader", "wiki", "direct")}
        assert ("faculty", "reader", "wiki", "group") in named(report["rows"])
