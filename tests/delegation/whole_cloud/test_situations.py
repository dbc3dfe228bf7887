"""Trusts and grants with kolla-ansible's Heat settings, owners without a password, and a hung delegation service."""

import json
import os
import signal
import time
from contextlib import contextmanager
from copy import copy
from dataclasses import replace

import pytest
import requests
from tests.delegation.federated import FederatedUser, trust_works
from tests.delegation.whole_cloud.deployment import WholeCloud, reconfigured
from tests.delegation.whole_cloud.stacks import Stack
from tests.real.cloud.services import merge
from tests.real.delegation.cloud import running_cloud
from tests.real.login import password_login
from tests.real.ports import children

pytestmark = [pytest.mark.acceptance, pytest.mark.timeout(1800)]

PIPELINES_MAY_CREATE_TRUSTS = "[security_compliance]\nallow_insecure_application_credential_trust_escalation = true\n"
DEFAULT_RPC_TIMEOUT = 60


class KollaCloud(WholeCloud):
    """Keystone's public address differs from the internal one, and neither has a version in heat.conf."""

    unused_services = ("barbican",)

    def _fill_keystone(self):
        super()._fill_keystone()
        internal = self.cloud.url.removesuffix("/v3")
        self.public_keystone = internal.replace("127.0.0.1", "localhost")
        for endpoint in self.cloud.call("GET", "/endpoints?interface=public")["endpoints"]:
            if endpoint["url"].startswith(internal):
                self.cloud.call("PATCH", f"/endpoints/{endpoint['id']}", {"endpoint": {"url": self.public_keystone}})

        settings = {
            "DEFAULT": {"server_keystone_endpoint_type": "public", "region_name_for_services": "RegionOne"},
            "clients": {"endpoint_type": "internalURL"},
            "cache": {"enabled": True, "backend": "dogpile.cache.memory"},  # in place of memcached
            "database": {"max_pool_size": 1},
            "keystone_authtoken": {
                "service_type": "orchestration",
                "www_authenticate_uri": internal,
                "auth_url": internal,
                "region_name": "RegionOne",
            },
            "trustee": {"auth_url": internal},
        }
        merge(self.services.conf("heat"), settings)


@pytest.fixture(scope="module")
def whole(tmp_path_factory):
    """Stock Heat created `controls` with trusts, each for one test."""
    folder = tmp_path_factory.mktemp("whole")
    with (
        running_cloud(folder / "keystone", PIPELINES_MAY_CREATE_TRUSTS) as keystone,
        KollaCloud(folder, keystone).servers() as cloud,
    ):
        cloud.controls = {
            "guest": Stack(cloud, keystone.user("member"), "guest"),
            "federated": Stack(cloud, FederatedUser(keystone), "port"),
            "pipeline": Stack(cloud, pipeline(keystone.user("member")), "port"),
            "outage": Stack(cloud, keystone.user("member"), "port"),
        }

        cloud.deploy_delegation()
        cloud.register("heat")
        cloud.accept_tokens("nova", "neutron", "glance", "heat")
        cloud.configure_heat()
        yield cloud


def pipeline(owner, **fields):
    """The same user, logged in with a new application credential."""
    user = copy(owner)
    user.owner = owner
    user.credential_id, user.token = owner.application_credential(unrestricted=True, **fields)
    return user


def delete_credential(user):
    user.cloud.call("DELETE", f"/users/{user.id}/application_credentials/{user.credential_id}", token=user.owner.token)


@contextmanager
def trusts_forbidden(whole):
    policy = whole.cloud.server.folder / "etc" / "policy.yaml"
    before = policy.read_text()
    policy.write_text(before + whole.run("moorage delegation policy keystone-no-trusts"))
    try:
        yield
    finally:
        policy.write_text(before)


@contextmanager
def hung_service(whole):
    """The kernel still accepts connections, but nothing responds."""
    parent = whole.delegation_process.pid
    pids = [parent, *children(parent)]
    for pid in pids:
        os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        for pid in pids:
            os.kill(pid, signal.SIGCONT)


def server_ids(stack):
    return {server["physical_resource_id"] for server in stack.resources("server")}


def guest_logins(stack):
    for server in stack.resources("server"):
        [url] = [link["href"] for link in server["links"] if link["rel"] == "self"]
        response = requests.get(f"{url}/metadata", headers={"X-Auth-Token": stack.user.token})
        yield response.json()["metadata"]["os-collect-config"]["heat"]


def test_guests_log_in_at_keystone_and_are_not_replaced(whole):
    stack = whole.controls["guest"]
    stack.scale_up()
    under_trust = server_ids(stack)

    stack.update()
    assert whole.credentials(stack.user) == ["grant"]
    stack.scale_up()
    under_grant = server_ids(stack)
    assert under_trust < under_grant

    stack.update()
    assert server_ids(stack) == under_grant

    logins = list(guest_logins(stack))
    assert [login["auth_url"] for login in logins] == [f"{whole.public_keystone}/v3"] * 2
    for login in logins:
        assert password_login(login["auth_url"], login["user_id"], login["password"], domain=None).ok


def test_a_federated_owners_stack_scales_again_after_a_login(whole):
    stack = whole.controls["federated"]
    owner = stack.user
    colleague = whole.cloud.user("member", project_id=owner.project_id)
    watched = copy(stack)
    watched.user = colleague

    [trust] = whole.trusts(owner)
    [heat] = whole.cloud.call("GET", "/users?name=heat")["users"]
    trustee = replace(colleague, id=heat["id"])
    owner.stay_away()
    assert not trust_works(trustee, trust["id"])
    owner.come_back()
    watched.scale_up()

    stack.update()
    assert whole.credentials(owner) == ["grant"]
    assert stack.has_event("single sign-on")

    owner.stay_away()
    assert watched.signal().status_code == 403
    assert watched.has_event("membership_lapsed")
    owner.come_back()
    watched.scale_up()


def test_a_pipelines_stack_survives_a_rotation(whole):
    created = Stack(whole, pipeline(whole.cloud.user("member")), "port")
    taken_over = Stack(whole, whole.cloud.user("member"), "port")
    taken_over.user = pipeline(whole.cloud.user("member", project_id=taken_over.user.project_id))
    taken_over.update()

    for stack in (whole.controls["pipeline"], created, taken_over):
        delete_credential(stack.user)
        stack.user = stack.user.owner
        stack.scale_up()
        assert whole.credentials(stack.user) == ["trust"]

    assert created.has_event("application credential")


def test_labels_do_not_keep_a_pipelines_stack_from_a_trust(whole):
    owner = whole.cloud.user("member")
    with trusts_forbidden(whole):
        stack = Stack(whole, pipeline(owner), "port")
    assert whole.credentials(owner) == ["grant"]

    stack.user = pipeline(owner)
    stack.update()

    assert whole.credentials(owner) == ["trust"]
    stack.scale_up()


def test_without_trusts_an_update_moves_the_grant_to_the_next_credential(whole):
    owner = whole.cloud.user("member")
    first = pipeline(owner, expires_at="2099-01-01T00:00:00")
    second = pipeline(owner)

    with trusts_forbidden(whole):
        stack = Stack(whole, first, "port")
        assert stack.has_event(first.credential_id)
        assert stack.has_event("expires at 2099-01-01")

        stack.user = second
        stack.update()

    delete_credential(first)
    stack.scale_up()

    delete_credential(second)
    stack.user = owner
    assert stack.signal().status_code == 403
    assert stack.has_event(f"it depended on application credential {second.credential_id}")

    stack.update()
    stack.scale_up()


def test_a_hung_service_stops_only_grants(whole):
    on_trust = whole.controls["outage"]
    on_grant = Stack(whole, whole.cloud.user("member"), "port")

    with hung_service(whole):
        on_trust.update()
        on_trust.scale_up()
        created = Stack(whole, whole.cloud.user("member"), "port")
        refusal = on_grant.signal()

    assert whole.credentials(on_trust.user) == whole.credentials(created.user) == ["trust"]
    assert refusal.status_code == 500
    assert "delegation service" in refusal.text
    on_grant.scale_up()


def test_stacks_move_back_despite_a_hung_service_a_suspension_or_an_absent_owner(whole):
    in_outage, suspended, abandoned = (Stack(whole, whole.cloud.user("member"), "port") for _ in range(3))
    suspended.act("suspend")
    assert [row["stack_id"] for row in json.loads(whole.list_stacks("-o json")) if row["suspended"]] == [suspended.id]

    with reconfigured(whole, "heat-engine", {"service_grants": {"return_to_trusts": True}}):
        with hung_service(whole):
            started = time.monotonic()
            in_outage.update()
            assert time.monotonic() - started < DEFAULT_RPC_TIMEOUT
            in_outage.scale_up()

        suspended.act("resume")
        abandoned.user = whole.cloud.user("member", project_id=abandoned.user.project_id)
        for stack in (suspended, abandoned):
            stack.update()
            assert whole.credentials(stack.user) == ["trust"]
            stack.scale_up()
