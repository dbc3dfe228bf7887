"""Registrations, owner labels, deletion windows and the proxy of target clusters."""

from datetime import UTC, datetime, timedelta

import pytest
from tests.real.target import kubeconfig, secret

from moorage.core.errors import InputError
from moorage.core.meta import Key, Ref, controller_of, owner_reference
from moorage.core.timestamps import format_timestamp
from moorage.http.client import Call
from moorage.kube.config import Connection
from moorage.runtime.clusters import owners
from moorage.runtime.clusters.deletion import gives_up
from moorage.runtime.clusters.proxy import ProxiedHttp
from moorage.runtime.clusters.registration import LABEL, connection_of, kubeconfig_for, lacks_namespaces

KEY = Key("c5c3-clusters", "edge")
SERVER = "https://127.0.0.1:1"
GOOD = kubeconfig(SERVER, token="s3cret")
OWNER = Ref("example.org/v1", "Widget", Key("team", "one"), "uid-1")


def resolve(label="true", **data):
    registration = secret(KEY.name, KEY.namespace, **data)
    registration["metadata"]["labels"] = {LABEL: label}
    return connection_of(KEY, kubeconfig_for("team", KEY, registration))


@pytest.mark.parametrize(
    "allowlist", [{}, {"namespaces": "team"}, {"namespaces": "*\n"}, {"namespaces": "other, team\n"}]
)
def test_a_registration_is_accepted(allowlist):
    assert resolve(kubeconfig=GOOD, **allowlist).server == SERVER


@pytest.mark.parametrize(
    ("given", "message"),
    [
        ({"label": "True"}, "not registered"),
        ({"namespaces": ""}, "not a comma-separated list"),
        ({"namespaces": "team,*"}, "not a comma-separated list"),
        ({"namespaces": "teams"}, "does not list team"),
        ({"kubeconfig": ""}, "missing or empty"),
        ({"kubeconfig": "token: s3cret: ["}, "not YAML"),
        ({"kubeconfig": "s3cret"}, "not a kubeconfig"),
        ({"kubeconfig": "kind: Config"}, "no current-context"),
        ({"kubeconfig": kubeconfig("https://me:s3cret@127.0.0.1:1")}, "must not contain a user"),
        ({"kubeconfig": kubeconfig(SERVER, **{"as-user-extra": "s3cret"})}, "wrong type"),
        ({"kubeconfig": GOOD.replace('"server"', '"certificate-authority": "ca", "server"')}, "is not allowed"),
        *(
            ({"kubeconfig": kubeconfig(SERVER, **{name: "s3cret"})}, f"{name} is not allowed")
            for name in ("exec", "auth-provider", "tokenFile", "client-key", "client-certificate")
        ),
    ],
)
def test_a_bad_registration_is_refused_without_quoting_it(given, message):
    with pytest.raises(InputError, match=message) as refused:
        resolve(**{"kubeconfig": GOOD, **given})
    assert str(KEY) in str(refused.value)
    assert "s3cret" not in str(refused.value)


def test_owner_references_round_trip_through_labels():
    local = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "other", "uid": "uid-2"}
    child = {"metadata": {"name": "a", "namespace": "team", "ownerReferences": [owner_reference(OWNER), local]}}
    stored = owners.to_target(child)
    assert stored["metadata"]["ownerReferences"] == [local]
    assert stored["metadata"]["labels"] == owners.owner_labels(OWNER)
    assert owners.from_target(stored)["metadata"]["ownerReferences"] == child["metadata"]["ownerReferences"]
    assert owners.to_target(owners.from_target(stored)) == stored
    copied = {"metadata": {**stored["metadata"], "namespace": "elsewhere"}}
    assert controller_of(owners.from_target(copied)) is None


@pytest.mark.parametrize(("deleted", "failing", "expected"), [(6, 6, True), (60, 4, False), (4, 60, False)])
def test_giving_up_needs_both_windows(deleted, failing, expected):
    now = datetime.now(UTC)
    obj = {"metadata": {"deletionTimestamp": format_timestamp(now - timedelta(minutes=deleted))}}
    assert gives_up(obj, now - timedelta(minutes=failing), now) is expected
    assert not gives_up({"metadata": {}}, now - timedelta(minutes=failing), now)


@pytest.mark.parametrize("target", ["/domains/%2E%2E", "/domains/a%2Fb"])
async def test_the_proxy_refuses_an_id_that_the_api_server_would_read_as_a_path(target):
    proxy = ProxiedHttp(Connection(SERVER), lambda: None)
    try:
        with pytest.raises(ValueError, match="cannot pass"):
            await proxy.server("http://keystone.team.svc.cluster.local:5000/v3").send(Call("DELETE", target), 1)
    finally:
        await proxy.close()


def test_only_a_registration_can_lack_namespaces():
    assert lacks_namespaces({"metadata": {"labels": {LABEL: "true"}}})
    assert not lacks_namespaces({"metadata": {}})


def test_a_missing_secret_or_an_undecodable_list_is_refused():
    undecodable = {"metadata": {"labels": {LABEL: "true"}}, "data": {"namespaces": "/w=="}}
    for registration in (None, undecodable):
        with pytest.raises(InputError):
            kubeconfig_for("team", KEY, registration)
