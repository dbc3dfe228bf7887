"""Apply manifests as a user would: the 44 files of the Keystone admission corpus in order, and Cinder's examples."""

from collections.abc import Iterator

import pytest
from tests.conformance import verdicts
from tests.conformance.corpus import corpus
from tests.conformance.play import Target
from tests.conformance.verdicts import ROOT, AdmissionServer

from moorage.cinder.types.backend import KIND as CINDER_BACKEND
from moorage.keystone import SYSTEM
from moorage.keystone.types.backend import KIND
from moorage.runtime.manifests import files as manifest_files
from moorage.runtime.manifests.offline import lint

pytestmark = pytest.mark.slow

ACCEPTED = {9, 18, 31}


def test_files_are_admitted_and_refused_without_a_server() -> None:
    """Admitted objects are siblings of later ones. Three files are valid, and 41 fail with the expected messages."""
    result = lint([(f"{number:02}", 1, obj) for number, _, obj in corpus()], (), SYSTEM.admissions)
    for number, words, _ in corpus():
        errors = [item.message for item in result.findings if item.file == f"{number:02}" and item.severity == "error"]
        assert bool(errors) == (number not in ACCEPTED), (number, errors)
        assert any(words in message for message in errors) or not words, (number, errors)


@pytest.fixture
def embedded_admission(ours: Target) -> Iterator[AdmissionServer]:
    with verdicts.with_admission(ours) as session:
        yield session


def test_files_are_admitted_and_refused_by_the_embedded_server(embedded_admission: AdmissionServer) -> None:
    """The same corpus, applied through the webhooks."""
    for number, words, obj in corpus():
        namespace, name = obj["metadata"]["namespace"], obj["metadata"]["name"]
        embedded_admission.send(
            "POST", "/api/v1/namespaces", {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": namespace}}
        )
        path = KIND.resource.path(namespace)
        stored = embedded_admission.send("GET", f"{path}/{name}")
        if stored.status == 200:
            version = {"resourceVersion": stored.body["metadata"]["resourceVersion"]}
            response = embedded_admission.send("PUT", f"{path}/{name}", {**obj, "metadata": obj["metadata"] | version})
        else:
            response = embedded_admission.send("POST", path, obj)
        assert (response.status < 300) == (number in ACCEPTED), (number, response.text)
        assert response.status < 300 or words in response.body["message"], (number, response.text)
    embedded_admission.must("DELETE", KIND.resource.path(namespace))


@pytest.mark.parametrize("server", ["ours", pytest.param("real", marks=[pytest.mark.conformance, pytest.mark.record])])
def test_manifests_with_a_status_apply_unchanged(server: str, request: pytest.FixtureRequest) -> None:
    """The status would not pass its schema, and both servers drop it before they validate."""
    path = CINDER_BACKEND.resource.path("openstack")
    with verdicts.with_admission(request.getfixturevalue(server)) as admission:
        admission.send(
            "POST", "/api/v1/namespaces", {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "openstack"}}
        )
        for item in manifest_files.read([str(ROOT / "cinder-backend" / "with-status.yaml")]):
            created = admission.must("POST", f"{path}?fieldValidation=Strict", item.object).body
            assert created["status"] == {"observedGeneration": -1}
        assert [item["spec"]["type"] for item in admission.must("GET", path).body["items"]] == ["NFS", "RBD"]
        admission.must("DELETE", path)
