"""An operator warns of a private address only if it would not fetch from it."""

import pytest
from tests.keystone.plan.clouds import oidc

from moorage.app.systems import admissions_of
from moorage.core.addresses import parse_networks
from moorage.runtime.webhook.review import Webhooks


@pytest.mark.parametrize(("allowed", "warns"), [("", True), ("127.0.1.0/24", True), ("127.0.0.0/24", False)])
def test_warning_follows_the_allowed_networks(allowed, warns):
    backend = oidc()
    del backend["spec"]["oidc"]["endpoints"]
    [admission] = admissions_of([backend["kind"]])
    respond = Webhooks([admission], allowed=parse_networks(allowed)).responders()[admission.validate_path]
    request = {"uid": "1", "operation": "CREATE", "object": backend}

    response = respond({"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "request": request})["response"]

    assert response["allowed"]
    assert ("--allow-private-networks" in repr(response)) == warns
