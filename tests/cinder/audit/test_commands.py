"""`moorage cinder audit` and `explain-volume` against a fake Cinder."""

import pytest
from tests.cinder.audit.fake_cinder import TYPE, FakeCinder, volume_id
from tests.cinder.audit.running import json_result, run
from tests.fakes.keystone.permissive import PASSWORD, serving

pytestmark = [pytest.mark.integration, pytest.mark.slow]


@pytest.fixture
def fake():
    with serving(fake=FakeCinder(count=25, page_size=10)) as running:
        yield running


@pytest.fixture
def cinder(fake, tmp_path):
    return lambda *words: json_result(tmp_path, fake.environment, *words)


def answer(fake, path, response):
    fake.intercept = lambda request: response if request.endswith(path) else None


def unchecked(report):
    return [check["id"] for check in report["checks"] if check["result"] == "not-checked"]


def test_a_healthy_cinder_has_no_finding_and_gets_no_write(fake, cinder):
    status, report = cinder("audit")

    assert (status, report["findings"], report["complete"], unchecked(report)) == (0, [], True, [])
    assert [request for request in fake.requests if not request.startswith("GET")] == ["POST /auth/tokens"]
    assert report["requests"] == 10


def test_paging_survives_a_deleted_marker(fake, cinder):
    fake.deleted_markers = {volume_id(9)}
    fake.changed[24] = {"status": "deleting"}

    status, report = cinder("audit")

    assert (status, report["complete"], [item["id"] for item in report["findings"]]) == (1, True, ["volume-stuck"])


@pytest.mark.parametrize(
    ("response", "exit_status"),
    [
        ((403, {"forbidden": {"code": 403, "message": f"no {PASSWORD}"}}), 2),
        ((503, None), 3),
        ((200, {"pools": [7]}), 3),
    ],
)
def test_unseen_pools_never_give_a_clean_report(fake, cinder, response, exit_status):
    answer(fake, "/get_pools", response)

    status, report = cinder("audit", "--fail-on", "never")

    assert (status, report["complete"], unchecked(report)) == (exit_status, False, ["pools", "types", "privacy"])
    assert not report["findings"]
    assert PASSWORD not in str(report)


def test_a_list_of_one_project_is_not_taken_for_the_cloud(fake, cinder):
    fake.is_admin = False

    status, report = cinder("audit")

    assert (status, unchecked(report)) == (2, ["pools", "types", "volumes", "privacy", "projects"])
    assert cinder("explain-volume", volume_id(1))[1]["result"] == "not-checked"


def test_data_of_a_deleted_project_is_found(fake, cinder):
    fake.unlisted_projects = {"of-another-domain"}
    for number, project in enumerate(("a", "of-another-domain")):
        fake.changed[number] = {"os-vol-tenant-attr:tenant_id": project}
    fake.details["snapshots"] = [{"id": "1", "os-extended-snapshot-attributes:project_id": "b"}]
    fake.details["backups"] = [{"id": "1", "os-backup-project-attr:project_id": "c"}]

    found = [(item["id"], item["object"]) for item in cinder("audit")[1]["findings"]]

    assert found == [("project-deleted", f"project {id}") for id in "abc"]


@pytest.mark.parametrize("response", [(403, {"error": {"code": 403}}), (404, None), (500, None)])
def test_project_that_cannot_be_read_is_not_called_deleted(fake, cinder, response):
    fake.changed[1] = {"os-vol-tenant-attr:tenant_id": "a"}
    answer(fake, "/projects/a", response)

    _, report = cinder("audit")

    assert (report["findings"], report["complete"], unchecked(report)) == ([], False, ["projects"])


def test_public_type_on_a_private_backend_is_found(fake, cinder):
    fake.types = [TYPE | {"is_public": False}, {"id": "d", "name": "__DEFAULT__", "extra_specs": {}, "is_public": True}]

    found = [(item["id"], item["object"]) for item in cinder("audit")[1]["findings"]]

    assert found == [("private-backend-open", "type __DEFAULT__")]


def test_recent_operations_are_named_as_unjudged(fake, cinder):
    fake.changed[1] = {"status": "deleting"}

    status, report = cinder("audit", "--stuck-after", "48h")

    assert (status, report["findings"]) == (0, [])
    assert "unfinished operations" in [gap["object"] for gap in report["notSeen"]]


def test_other_drivers_are_not_compared(cinder):
    status, report = cinder("audit", "--compare-storage")

    assert (status, report["findings"], report["complete"], unchecked(report)) == (3, [], False, ["storage"])


def test_a_dead_scheduler_is_not_asked_for_pools(fake, cinder):
    fake.services[0]["state"] = "down"

    status, explanation = cinder("explain-volume", "--size", "1")

    assert (status, [cause["id"] for cause in explanation["causes"]]) == (1, ["scheduler-down"])
    assert not any("get_pools" in request for request in fake.requests)


def test_a_stuck_volume_is_explained_by_its_missing_service(fake, cinder):
    fake.changed[1] = {"status": "deleting", "os-vol-host-attr:host": "old@a#a"}

    _, explanation = cinder("explain-volume", volume_id(1))

    assert [cause["id"] for cause in explanation["causes"]] == ["volumes-stranded", "volume-stuck"]
    assert cinder("explain-volume", volume_id(2))[0] == 0


def test_a_refusal_without_a_lasting_cause_is_still_a_failure(fake, cinder):
    fake.changed[1] = {"status": "error", "os-vol-host-attr:host": None}

    status, explanation = cinder("explain-volume", volume_id(1))

    assert (status, [cause["id"] for cause in explanation["causes"]]) == (1, ["not-reproduced"])


def test_names_stay_text(fake, tmp_path):
    name = "../a?b=1&c\x1b[2J\nCAUSE  forged"
    fake.changed[1] = {"name": name, "status": "error_extending"}

    for words in (["audit"], ["explain-volume", name]):
        done = run(tmp_path, fake.environment, *words)
        assert done.returncode == 1
        assert r"../a?b=1&c\u001b[2J\u000aCAUSE" in done.stdout


@pytest.mark.parametrize(
    ("words", "field"),
    [
        (["explain-volume"], "VOLUME"),
        (["explain-volume", "a", "--size", "1"], "VOLUME"),
        (["explain-volume", "unknown"], "VOLUME"),
        (["explain-volume", "twin"], volume_id(2)),
        (["explain-volume", "--type", "fsat"], "--type"),
        (["audit", "--stuck-after", "soon"], "--stuck-after"),
    ],
)
def test_bad_input_names_its_field(fake, tmp_path, words, field):
    fake.changed = {1: {"name": "twin"}, 2: {"name": "twin"}}

    done = run(tmp_path, fake.environment, *words)

    assert (done.returncode, done.stdout) == (2, "")
    assert field in done.stderr


def test_a_cloud_without_cinder_gets_no_report(fake, tmp_path):
    fake.catalog_type = "image"
    done = run(tmp_path, fake.environment, "audit")
    assert (done.returncode, done.stdout) == (2, "")

    fake.catalog_type = "block-storage"
    answer(fake, "/os-services", (0, None))
    done = run(tmp_path, fake.environment, "audit")
    assert (done.returncode, done.stdout) == (3, "")
