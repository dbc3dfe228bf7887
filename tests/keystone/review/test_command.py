"""What a review says when it cannot see everything. test_real_keystone.py compares it with real logins."""

import json
import re

import pytest
from tests.fakes.keystone.permissive import error, serving
from tests.keystone.project.harness import project
from tests.keystone.review.harness import named, report, run
from tests.real.git_host import git

pytestmark = pytest.mark.slow

GROUPS = [f"{number}" * 64 for number in range(3)]
"""IDs as a directory's groups have them."""
BOB = {"id": "bob", "name": "bob", "domain_id": "default"}


@pytest.fixture
def fake():
    with serving() as keystone:
        keystone.objects["/projects/web"] = {"id": "web", "name": "web", "domain_id": "default"}
        for id in GROUPS:
            keystone.objects[f"/groups/{id}"] = {"id": id, "name": f"group-{id[0]}", "domain_id": "default"}
            keystone.objects[f"/groups/{id}/users/bob"] = BOB
            keystone.assignments.append(
                {"group": {"id": id}, "role": {"id": "member-id"}, "scope": {"project": {"id": "web"}}}
            )
        yield keystone


def test_failing_directory_is_asked_once_and_nobody_is_reported_as_lost(fake, tmp_path):
    first = report(tmp_path, fake.environment)
    (tmp_path / "old.json").write_text(json.dumps(first))
    assert named(first["rows"]) == {("bob", "member", "web", "group")}

    fake.requests.clear()
    fake.intercept = lambda request: error(500) if request.startswith("GET /groups/") else None
    second = report(tmp_path, fake.environment, "--old", "old.json", status=3)

    assert (second["complete"], second["lost"], len(second["unconfirmed"])) == (False, [], 1)
    assert sum(request.startswith("GET /groups/") for request in fake.requests) == 1


def test_truncated_list_of_members_is_a_gap(fake, tmp_path):
    fake.truncated.add(f"/groups/{GROUPS[0]}/users")

    done = run(tmp_path, fake.environment)

    assert done.returncode == 3
    assert GROUPS[0] in done.stdout.partition("NOT SEEN")[2]


@pytest.mark.parametrize(("bobs_group", "status"), [(GROUPS[0], 3), (GROUPS[1], 0)], ids=["hidden", "really empty"])
def test_group_whose_members_keystone_cannot_list_is_a_gap(fake, tmp_path, bobs_group, status):
    del fake.objects[f"/groups/{GROUPS[0]}/users/bob"]
    fake.objects["/users/bob"] = BOB
    fake.objects[f"/users/bob/groups/{bobs_group}"] = {"id": bobs_group}

    assert report(tmp_path, fake.environment, status=status)["complete"] == (status == 0)


def test_group_that_keystone_fails_to_list_shows_the_members_who_have_logged_in(fake, tmp_path):
    del fake.assignments[1:]
    fake.intercept = lambda request: error(404) if request.startswith(f"GET /groups/{GROUPS[0]}/users") else None
    fake.objects |= {f"/users/u{number}": BOB | {"id": f"u{number}"} for number in range(60)}
    fake.objects["/users/zoe"] = BOB | {"id": "zoe", "name": "zoe"}
    fake.objects[f"/users/zoe/groups/{GROUPS[0]}"] = {"id": GROUPS[0]}

    result = report(tmp_path, fake.environment, status=3)

    assert named(result["rows"]) == {("zoe", "member", "web", "group"), ("group-0", "member", "web", "group")}
    assert [gap["id"] for gap in result["notSeen"]] == ["truncated"]


@pytest.mark.parametrize(
    ("group", "response"), [(GROUPS[0], (404, {})), ("local", error(404))], ids=["a proxy's 404", "a group in SQL"]
)
def test_other_404_for_a_list_of_members_is_a_failed_request(fake, tmp_path, group, response):
    fake.objects[f"/groups/{group}"] = {"id": group, "name": "staff", "domain_id": "default"}
    fake.assignments[:] = [fake.assignments[0] | {"group": {"id": group}}]
    fake.intercept = lambda request: response if request.startswith(f"GET /groups/{group}/users") else None

    result = report(tmp_path, fake.environment, status=3)

    assert [gap["id"] for gap in result["notSeen"]] == ["failed"]


def test_narrowed_review_reads_no_other_group(fake, tmp_path):
    fake.objects["/projects/other"] = {"id": "other", "name": "other", "domain_id": "default"}

    assert report(tmp_path, fake.environment, "--project", "other")["rows"] == []
    assert not [request for request in fake.requests if "/groups" in request or "application_cred" in request]


def test_guests_whose_groups_keystone_does_not_store_are_a_gap(fake, tmp_path):
    fake.add_provider("acme")
    fake.assignments.append(fake.assignments[0] | {"group": {"id": "staff"}})
    fake.objects["/users/dana"] = {"id": "dana", "name": "dana", "domain_id": "default", "idp_id": "acme"}

    assert [gap["id"] for gap in report(tmp_path, fake.environment, status=3)["notSeen"]] == ["unsupported"]


def test_narrowed_report_is_compared_only_with_the_same_options(fake, tmp_path):
    narrowed = report(tmp_path, fake.environment, "--role", "admin")
    (tmp_path / "old.json").write_text(json.dumps(narrowed))

    assert narrowed["rows"] == []
    assert run(tmp_path, fake.environment, "--old", "old.json").returncode == 2


@pytest.mark.parametrize("option", ["--project", "--domain", "--role", "--user"])
def test_misspelt_name_is_refused(fake, tmp_path, option):
    fake.intercept = {"GET /users/typo": error(404)}.get

    done = run(tmp_path, fake.environment, option, "typo")

    assert (done.returncode, done.stdout) == (2, "")
    assert option in done.stderr


def test_name_in_two_domains_needs_its_domain(fake, tmp_path):
    fake.objects["/projects/twin"] = {"id": "twin", "name": "web", "domain_id": fake.add_domain("lab")}

    assert run(tmp_path, fake.environment, "--project", "web").returncode == 2
    for narrowing in (["--project", "web@Default"], ["--project", "web", "--domain", "default"]):
        assert named(report(tmp_path, fake.environment, *narrowing)["rows"]) == {("bob", "member", "web", "group")}


def test_narrowed_review_follows_a_rename(fake, tmp_path):
    (tmp_path / "old.json").write_text(json.dumps(report(tmp_path, fake.environment, "--project", "web")))
    fake.objects["/projects/web"]["name"] = "shop"

    result = report(tmp_path, fake.environment, "--project", "shop", "--old", "old.json")

    assert (result["gained"], result["lost"], len(result["rows"])) == ([], [], len(GROUPS))


@pytest.mark.parametrize("edit", ["url", "roles"])
def test_report_of_another_cloud_is_refused(fake, tmp_path, edit):
    old = json.dumps(report(tmp_path, fake.environment))
    other = old.replace("/v3", "/other/v3") if edit == "url" else old.replace("member-id", "other-id")
    (tmp_path / "old.json").write_text(other)

    done = run(tmp_path, fake.environment, "--old", "old.json")

    assert (done.returncode, done.stdout) == (2, "")


def test_narrowed_review_shows_that_its_user_was_deleted(fake, tmp_path):
    fake.objects["/users/bob"] = BOB
    (tmp_path / "old.json").write_text(json.dumps(report(tmp_path, fake.environment, "--user", "bob")))
    fake.assignments.clear()
    fake.intercept = {"GET /users/bob": error(404)}.get

    result = report(tmp_path, fake.environment, "--user", "bob", "--old", "old.json")

    assert named(result["lost"]) == {("bob", "member", "web", "group")}


@pytest.mark.parametrize("output", ["text", "json", "csv", "html"])
def test_each_format_says_what_it_covers(fake, tmp_path, output):
    (tmp_path / "team.yaml").write_text(json.dumps(project()))
    for command in ("init", "add team.yaml", "commit --message Team"):
        git(tmp_path, *command.split())
    login = report(tmp_path, fake.environment)["login"]

    text = run(tmp_path, fake.environment, "--project", "web", "-f", "team.yaml", "-o", output).stdout

    expected = ("/v3", login, "project web@Default", git(tmp_path, "rev-parse", "HEAD").strip())
    assert [part for part in expected if part not in text] == []
    assert re.search(r"T\d\d:\d\d:\d\dZ", text)

    (tmp_path / "team.yaml").write_text(json.dumps(project(description="edited")))
    assert "uncommitted" in report(tmp_path, fake.environment, "-f", "team.yaml")["commit"]


@pytest.mark.parametrize(
    ("local", "remote", "is_mapped"),
    [
        ({"group": {"id": "ops-id"}}, {}, True),
        ({"group": {"name": "OPS", "domain": {"name": "Default"}}}, {}, True),
        ({"group": {"name": "ops", "domain": {"name": "other"}}}, {}, False),
        ({"groups": "{0}", "domain": {"id": "default"}}, {}, True),
        ({"groups": "{0}", "domain": {"id": "default"}}, {"whitelist": ["staff"]}, False),
        ({"groups": "sso-{0}", "domain": {"id": "default"}}, {}, False),
        ({"group_ids": "one;ops-id"}, {}, True),
    ],
)
def test_mapped_group_is_a_row_before_anyone_logs_in(fake, tmp_path, local, remote, is_mapped):
    fake.add_provider("acme", {"local": [local], "remote": [{"type": "groups"} | remote]})
    fake.objects["/groups/ops-id"] = {"id": "ops-id", "name": "ops", "domain_id": "default"}
    fake.assignments[:] = [fake.assignments[0] | {"group": {"id": "ops-id"}}]

    rows = named(report(tmp_path, fake.environment)["rows"])

    assert rows == ({("ops", "member", "web", "mapped-group")} if is_mapped else set())


def test_outage_writes_no_files_to_sign_and_calls_no_role_undeclared(fake, tmp_path):
    (tmp_path / "team.yaml").write_text(json.dumps(project()))
    fake.intercept = lambda request: error(500) if request.startswith("GET /groups/") else None

    result = report(tmp_path, fake.environment, "-f", "team.yaml", "--out", "signed", status=3)

    assert ({row["declared"] for row in result["rows"]}, (tmp_path / "signed").exists()) == ({""}, False)
