"""A cloud of 500 projects and 5,000 single users is read by the page."""

from concurrent.futures import ThreadPoolExecutor

import pytest
from tests.e2e.teams.site import Site, manifest
from tests.real.existing_cloud import existing_cloud

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(1800)]

PROJECTS = 500
USERS_PER_PROJECT = 10


def test_unchanged_plan_sends_no_request_for_a_project_or_a_user(tmp_path):
    with existing_cloud(tmp_path / "cloud") as cloud:
        teams = Site(tmp_path, cloud)
        member = teams.find("role", "member")["id"]

        def add_team(number):
            project = teams.create("project", name=f"team-{number}", domain_id="default")
            for index in range(USERS_PER_PROJECT):
                user = teams.create("user", name=f"user-{number}-{index}", domain_id="default")
                cloud.admin("PUT", f"/projects/{project}/users/{user}/roles/{member}")

        with ThreadPoolExecutor(2) as pool:
            list(pool.map(add_team, range(PROJECTS)))

        (tmp_path / "manifests").mkdir()
        spec = {"authURL": cloud.url, "adminCredential": {"passwordSecretRef": {"name": "unused"}}}
        teams.write("cloud.yaml", manifest("ExternalKeystone", "cloud", spec=spec))
        imported = teams.import_projects()
        assert sum(len(spec["users"]) for spec in imported.values()) == PROJECTS * USERS_PER_PROJECT
        teams.apply()

        log = cloud.folder / "apache.log"
        before = len(log.read_text().splitlines())
        teams.check_plan_is_empty()
        requests = log.read_text().splitlines()[before:]

        assert 0 < len(requests) < 100, "a domain's first 50 names are looked up one by one, and the rest by the page"
