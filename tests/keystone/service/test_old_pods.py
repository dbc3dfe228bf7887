"""Old pods keep their ports and their SAML pod until they have stopped, which is later than the end of the rollout."""

from dataclasses import replace
from datetime import timedelta

import pytest
from tests.keystone.service import given

from moorage.core.timestamps import format_timestamp
from moorage.keystone.service.rules import old_pods
from moorage.openstack.kinds import DEPLOYMENT, NETWORK_POLICY

LDAP, LDAPS = {"name": "acme"}, {"name": "acme", "url": "ldaps://directory.acme.test"}
OIDC, SAML = {"name": "acme", "type": "OIDC"}, {"name": "corp", "type": "SAML"}


def case(*backends, replicas=2):
    spec = {
        "image": {"repository": "moorage/keystone", "tag": "30.0.0"},
        "database": {"host": "db.acme.test", "database": "keystone", "secretRef": {"name": "keystone-db"}},
        "bootstrap": {
            "adminPasswordSecretRef": {"name": "keystone-admin"},
            "publicEndpoint": "https://id.acme.test/v3",
        },
        "deployment": {"replicas": replicas},
        "federation": {"proxyImage": {"repository": "moorage/keystone-federation-proxy", "tag": "2.4"}},
        "networkPolicy": {"ingress": [{"podSelector": {}}]},
    }
    return {"keystone": {"metadata": {"name": "keystone"}, "spec": spec}, "backends": backends}


def reconcile(state, grace_left=None):
    """Reconcile with instant rollouts, while an old pod has `grace_left` seconds until it is killed."""
    pods = ()
    if grace_left is not None:
        pods = ({"metadata": {"deletionTimestamp": format_timestamp(state.now + timedelta(seconds=grace_left))}},)
    settled, _ = given.settle(replace(state, pods=pods, done=frozenset()))
    # Simulated objects lack the annotation of an apply, so the Service would look like an inherited one.
    return replace(settled, live={key: obj for key, obj in settled.live.items() if key != ("Service", "keystone")})


def changed(before, after):
    past = reconcile(given.snapshot({**before, "world": "settled"}))
    return replace(given.snapshot(after), live=past.live)


def ports(state, direction):
    rules = state.child(NETWORK_POLICY, "keystone")["spec"][direction]
    return {port["port"] for rule in rules for port in rule["ports"]}


@pytest.mark.parametrize(
    ("before", "after", "direction", "old", "new"),
    [
        (case(), case(OIDC), "ingress", 5000, 5050),
        (case(OIDC), case(), "ingress", 5050, 5000),
        (case(LDAP), case(LDAPS), "egress", 389, 636),
    ],
)
def test_a_port_closes_only_after_the_last_old_pod_has_stopped(before, after, direction, old, new):
    state = changed(before, after)
    for _ in range(2):  # the second reconcile sees a finished rollout
        state = reconcile(state, grace_left=20)
        assert ports(state, direction) >= {old, new}
        assert old_pods.have_leftovers(state)
    state = reconcile(state)
    assert ports(state, direction) & {old, new} == {new}
    assert not old_pods.have_leftovers(state)


@pytest.mark.parametrize("grace_left", [None, -1], ids=["stopped", "stuck on a lost node"])
def test_the_saml_pod_outlives_the_pods_that_forward_to_it(grace_left):
    state = reconcile(changed(case(SAML), case(SAML, replicas=1)), grace_left=20)
    assert state.child(DEPLOYMENT, "keystone-saml") is not None
    assert 5050 in ports(state, "egress")
    assert old_pods.have_leftovers(state)
    assert reconcile(state, grace_left).child(DEPLOYMENT, "keystone-saml") is None
