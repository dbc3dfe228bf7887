"""What `lint` and `status` say about a Pocket-ID resource that gives more access than it seems to."""

import pytest

from moorage.app.offline.lint import lint_files
from moorage.app.resources.status import state_of

CLIENT = """
apiVersion: pocketid.internal/v1alpha1
kind: PocketIDOIDCClient
metadata: {name: wiki}
spec:
  allowedUserGroups: %s
  # - name: staff
"""


@pytest.mark.parametrize(("value", "paths"), [("", ["spec.allowedUserGroups"]), ("[]", [])])
def test_list_of_groups_without_a_value_is_refused(tmp_path, value, paths):
    file = tmp_path / "wiki.yaml"
    file.write_text(CLIENT % value)

    findings = lint_files([str(file)], []).findings

    assert [item.path for item in findings if item.severity == "error"] == paths


def test_blocked_deletion_shows_its_cause():
    ready = {"type": "Ready", "status": "True", "reason": "DeletionBlocked", "message": "apps/wiki refers to it"}
    group = {
        "kind": "PocketIDUserGroup",
        "metadata": {"name": "staff", "namespace": "apps", "deletionTimestamp": "2026-01-01T00:00:00Z"},
        "status": {"conditions": [{**ready, "lastTransitionTime": "2026-01-01T00:00:00Z"}]},
    }

    assert state_of(group).message == ready["message"]
