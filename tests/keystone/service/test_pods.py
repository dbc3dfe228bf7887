"""Commands, file modes and rollout triggers of Keystone pods."""

import json
import re
from collections.abc import Iterator
from dataclasses import replace
from typing import Any

import pytest
from hypothesis import given as for_all
from hypothesis import strategies as st
from tests.keystone.service import given

from moorage.core.meta import JsonObject
from moorage.keystone.addresses import PORT
from moorage.keystone.service.decide import decide
from moorage.keystone.service.keys import repository
from moorage.keystone.service.manifests import children as manifests
from moorage.keystone.service.plan import Plan
from moorage.keystone.service.render import desired_state, workload
from moorage.keystone.types.service import PROFILE
from moorage.openstack.database.connection import connection_url
from moorage.openstack.kinds import DEPLOYMENT
from moorage.openstack.workloads import uwsgi
from moorage.openstack.workloads.jobs import input_hash
from moorage.openstack.workloads.listening import listening

HOST = {"database": {"host": "db.acme.test", "database": "keystone", "secretRef": {"name": "keystone-db"}}}


def objects(case: dict[str, Any]) -> list[JsonObject]:
    """Every child with a pod template that a given.yaml calls for."""
    found = given.inputs(case)
    keystone, desired = found.keystone, desired_state(found)
    config = desired.mounts.config
    children = [item.manifest for item in workload(keystone, desired) if item.resource.kind == "Deployment"]
    children += [manifests.db_sync(keystone, config), manifests.bootstrap(keystone, config, "u.1")]
    children += [manifests.credential_migrate(keystone, config, "u.1")]
    flush = manifests.trust_flush(keystone, config)
    return [*children, *([flush] if flush else [])]


def templates(case: dict[str, Any]) -> Iterator[JsonObject]:
    for obj in objects(case):
        spec = obj["spec"]
        yield (spec["jobTemplate"]["spec"] if obj["kind"] == "CronJob" else spec)["template"]


def case_of(spec: dict[str, Any] | None = None, **more: Any) -> dict[str, Any]:
    keystone = given.keystone(spec)
    return {"keystone": {"metadata": {"name": "keystone"}, "spec": keystone.spec.to_wire()}, **more}


def expand(text: str, values: dict[str, str]) -> str:
    """Expand `$(NAME)` in an argument as the kubelet does."""
    return re.sub(
        r"\$\$|\$\(([A-Za-z_][A-Za-z0-9_.-]*)\)",
        lambda m: "$" if m[0] == "$$" else values.get(m[1], m[0]),
        text,
    )


@pytest.mark.case("B81")
@for_all(st.text(st.characters(min_codepoint=32, max_codepoint=126), min_size=1, max_size=30))
def test_spec_text_is_never_expanded_by_a_shell_or_the_kubelet(word: str) -> None:
    case = case_of(
        {"bootstrap": {"adminPasswordSecretRef": {"name": "keystone-admin"}, "adminUser": word, "region": word}}
    )
    case["keystone"]["spec"]["trustFlush"] = {"args": [word]}
    secret = {"OS_BOOTSTRAP_PASSWORD": "leaked", "OS_DATABASE__CONNECTION": "leaked"}
    commands = [t["spec"]["containers"][0]["command"] for t in templates(case)]
    scripts = [command[2] for command in commands if command[0] != "keystone-manage"]
    assert scripts == [listening([], '--http-socket "$POD_IP:5000"')[2]]
    bootstrap = [expand(item, secret) for item in commands[2]]
    assert f"--bootstrap-username={word}" in bootstrap
    assert [expand(item, secret) for item in commands[-1]][-1] == word


@pytest.mark.case("P2")
def test_pod_spec_has_no_secret() -> None:
    text = json.dumps(objects(case_of(HOST)))
    assert "s3cret" not in text
    assert "p@ss" not in text
    assert "p%40ss" not in text
    env = [item for t in templates(case_of(HOST)) for item in t["spec"]["containers"][0]["env"]]
    assert not [item for item in env if "value" in item]


@pytest.mark.case("B07")
def test_domain_files_are_readable_only_by_keystone() -> None:
    template = next(templates(case_of({**HOST, "deployment": {"replicas": 3}}, backends=[{"name": "acme"}])))
    volume = next(v for v in template["spec"]["volumes"] if v["name"] == "domains")
    assert volume["secret"]["defaultMode"] == 0o400
    assert volume["secret"]["secretName"].startswith("keystone-domains-")
    mount = next(m for m in template["spec"]["containers"][0]["volumeMounts"] if m["name"] == "domains")
    assert mount == {"name": "domains", "mountPath": "/etc/keystone/domains", "readOnly": True}
    context = template["spec"]["securityContext"]
    assert (context["runAsUser"], context["fsGroup"]) == (42424, 42424)


@pytest.mark.case("C15")
def test_jobs_do_not_depend_on_backends() -> None:
    plain, attached = objects(case_of()), objects(case_of(backends=[{"name": "acme"}]))
    gates = [[input_hash(job) for job in found if job["kind"] == "Job"] for found in (plain, attached)]
    assert gates[0] == gates[1]
    assert "domains" not in json.dumps([job for job in attached if job["kind"] != "Deployment"])


@pytest.mark.parametrize(
    ("change", "runs_again"),
    [
        ({"image": {"repository": "moorage/keystone", "tag": "31.0.0"}}, True),
        ({"extraConfig": {"database": {"max_retries": "5"}}}, True),
        ({"logging": {"debug": True}}, False),
        ({"fernet": {"maxActiveKeys": 5}}, False),
        ({"networkPolicy": {"ingress": [{}]}}, False),
    ],
)
def test_db_sync_reruns_only_for_image_and_database_changes(change: dict[str, Any], runs_again: bool) -> None:
    before = input_hash(manifests.db_sync(given.keystone(), "c"))
    after = input_hash(manifests.db_sync(given.keystone(change), "c"))
    assert (before != after) is runs_again


def test_changed_database_password_rolls_the_pods() -> None:
    """The environment is read once, at the start of a pod."""
    secrets = [{"name": "keystone-admin", "data": {"password": "x"}}]
    one, two = (
        next(
            templates(
                case_of(HOST, secrets=[*secrets, {"name": "keystone-db", "data": {"username": "k", "password": p}}])
            )
        )
        for p in ("a", "b")
    )
    assert one["spec"] == two["spec"]
    assert one["metadata"]["annotations"] != two["metadata"]["annotations"]


def test_connection_url_quotes_credentials_and_ipv6_hosts() -> None:
    keystone = given.keystone({"database": {**HOST["database"], "host": "2001:db8::5", "engine": "PostgreSQL"}})
    url = connection_url(keystone.instance, "us/er", "p@s:s%/")
    assert url == "postgresql+psycopg2://us%2Fer:p%40s%3As%25%2F@[2001:db8::5]:5432/keystone"


@pytest.mark.case("K19")
def test_an_embedded_database_keeps_all_pods_on_one_node() -> None:
    """The API pods and the Jobs mount the same volume."""
    for template in templates(case_of()):
        assert {"name": "state", "mountPath": "/var/lib/keystone"} in template["spec"]["containers"][0]["volumeMounts"]
        assert "podAffinity" in template["spec"]["affinity"]


def test_a_rotated_key_does_not_change_the_template() -> None:
    """Deployments name the Secret, not its content."""
    state, _ = given.settle(given.snapshot(case_of(ctx="settled")))
    before = state.child(DEPLOYMENT, "keystone")
    live = dict(state.live)
    secret = live["Secret", "keystone-fernet-keys"]
    live["Secret", "keystone-fernet-keys"] = given.merge_patch(
        secret, {"metadata": {"annotations": {repository.ROTATED_AT: given.OLD}}}
    )
    rotated, _ = given.settle(replace(state, live=live))
    assert len(repository.keys_of(rotated.live["Secret", "keystone-fernet-keys"])) == 3
    assert rotated.child(DEPLOYMENT, "keystone") == before


@pytest.mark.case("P2")
def test_state_and_plan_reprs_have_no_secret() -> None:
    state = given.snapshot(case_of(HOST, backends=[{"name": "acme"}]))
    shown = [repr(state)]
    while isinstance(decision := decide(state), Plan):
        shown.append(repr(decision))
        state = given.simulate(state, decision)
    shown.append(repr(state))
    for word in ("s3cret", "p@ss", "p%40ss", given.key(0), given.key(1)):
        assert not any(word in text for text in shown)


def test_a_graceful_stop_fits_into_the_grace_period() -> None:
    for grace, sleep in ((30, 5), (10, 0), (10, 9)):
        keystone = given.keystone(
            {"deployment": {"replicas": 1, "terminationGracePeriodSeconds": grace, "preStopSleepSeconds": sleep}}
        )
        argv = uwsgi.command(PROFILE, keystone.spec.uwsgi, keystone.spec.pods)
        mercy = int(argv[argv.index("--worker-reload-mercy") + 1])
        assert mercy >= 1
        pause, wait, port = map(int, uwsgi.drain_hook(keystone.spec.pods, PORT)[-3:])
        assert (pause, port) == (sleep, 5000)
        assert pause + wait + mercy <= grace
        assert "--die-on-term" not in argv
