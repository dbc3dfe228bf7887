"""A Pocket-ID client, against the fake server."""

import base64
import sys

import pytest
from tests.cluster.clients import call
from tests.cluster.cluster import address
from tests.docs.commands import ROOT
from tests.fakes.pocketid import LATEST
from tests.real.ports import free_port
from tests.real.process import Command, running

NAMESPACE = "moorage-test-pocket-id"
API_KEY = "change-me-to-an-api-key-of-your-server"


@pytest.fixture
def server(cluster, tmp_path):
    port = free_port(cluster.host)
    argv = [
        sys.executable,
        "-m",
        "tests.fakes.pocketid",
        "--host",
        cluster.host,
        "--port",
        str(port),
        "--version",
        LATEST,
    ]
    variables = {"PYTHONPATH": str(ROOT), "FAKE_POCKETID_API_KEY": API_KEY}
    with running(Command("pocket-id", argv, tmp_path, variables), port=port):
        yield address(cluster.host, port)


def test_a_client_gets_working_credentials_and_is_deleted_again(cluster, operator, server):
    def registered():
        return [
            item["name"]
            for item in call("GET", f"{server}/api/admin/clients", headers={"X-API-KEY": API_KEY}).json()["data"]
        ]

    cluster.create_namespace(NAMESPACE)
    *others, client = cluster.example("pocketid-client/*.yaml", ("https://id.example.org", server))
    client["spec"]["logo"] = {"autoGenerate": False}  # the default logos are on the internet
    cluster.apply(NAMESPACE, *others, client)

    cluster.wait(NAMESPACE, "pocketidoidcclient/my-app")
    data = cluster.get(NAMESPACE, "secret/my-app-oidc-credentials")["data"]
    form = {key: base64.b64decode(data[key]).decode() for key in ("client_id", "client_secret")}
    response = call("POST", f"{server}/api/oidc/token", data={"grant_type": "client_credentials", **form})
    assert response.json()["access_token"]
    assert registered() == ["my-app"]

    for kind in ("pocketidoidcclients", "pocketidusergroups", "pocketidinstances"):
        cluster.delete(NAMESPACE, kind, "--all")
    assert registered() == []
    cluster.kubectl("delete", "namespace", NAMESPACE, "--wait=false")
