"""`moorage keystone offboard` against a fake cloud: refusals, failures and interruptions."""

import copy
import hashlib
import json
import os
import subprocess
import sys
from functools import partial

import pytest
from tests.fakes.keystone.permissive import error, serving
from tests.keystone.audit.running import environment
from tests.keystone.offboarding import running
from tests.keystone.offboarding.fake_cloud import EC2_SECRET, FakeCloud
from tests.keystone.offboarding.running import states

pytestmark = [pytest.mark.integration, pytest.mark.slow]


@pytest.fixture
def fake():
    with serving(fake=FakeCloud()) as cloud:
        yield cloud


@pytest.fixture
def variables(fake):
    return fake.environment | {"OS_SYSTEM_SCOPE": "", "OS_PROJECT_ID": "admin"}


@pytest.fixture
def run(tmp_path, variables):
    return partial(running.run, tmp_path, variables)


@pytest.fixture
def offboard(tmp_path, variables):
    return partial(running.report, tmp_path, variables)


def gaps(result):
    return {(gap["id"], gap["object"]) for gap in result["notSeen"]}


def test_roles_of_a_credential_are_sorted(fake, run):
    """Keystone returns them in no fixed order."""
    roles = [{"name": "reader"}, {"name": "member"}]
    fake.add(f"users/{fake.add_user('ann')}/application_credentials", "ci", name="ci", project_id="lab", roles=roles)

    assert "member, reader" in run("ann", "--dry-run").stdout


def test_nothing_changes_without_confirmation(fake, run):
    fake.add_access(fake.add_user("ann"))
    assert run("ann", given="y\n").returncode == 2
    assert run("ann", "--dry-run", "--yes").returncode == 0
    assert fake.writes == []


@pytest.mark.parametrize(("reply", "status"), [(b"y\n", 0), (b"\n", 1), (b"\x04", 1)])
def test_prompt_on_a_terminal(fake, variables, tmp_path, reply, status):
    fake.add_user("ann")
    argv = [sys.executable, "-m", "moorage.cli", "keystone", "offboard", "ann"]
    master, slave = os.openpty()

    with os.fdopen(master, "wb", buffering=0) as keyboard, os.fdopen(slave) as terminal:
        keyboard.write(reply)
        done = subprocess.run(argv, stdin=terminal, env=environment(tmp_path, variables), capture_output=True)

    assert (done.returncode, bool(fake.writes)) == (status, status == 0)


@pytest.mark.parametrize("output", ["text", "json"])
def test_output_has_the_plan_and_no_secrets_or_control_characters(fake, run, output):
    user = fake.add_user("ann\x1b[2J\u202e", "directory")
    fake.add_access(user)

    done = run(user, "--yes", "-o", output)
    assert not any(text in done.stdout + done.stderr for text in (EC2_SECRET, "\x1b", "\u202e"))
    assert f"role add --user {user} --project lab member-id" in (done.stderr if output == "json" else done.stdout)


def test_disabled_federated_user_is_blocked_once(fake, offboard):
    user = fake.add_user("ann", "federated", enabled=False, options={"multi_factor_auth_rules": [["openid", "totp"]]})

    result = offboard("ann", "--yes")
    assert result["undo"] == [f"openstack user set --multi-factor-auth-rule=openid,totp {user}"]
    assert fake.objects[f"/users/{user}"]["options"]["multi_factor_auth_rules"] == [["password"]]

    assert offboard("ann")["complete"]
    assert fake.writes == [f"PATCH /users/{user}"]


@pytest.mark.parametrize("args", [[" "], ["../domains"], ["f" * 64], ["ann"], ["bob", "--domain", ""]])
def test_unusable_name_is_refused(fake, run, args):
    fake.add_user("ann", "federated")
    fake.add_user("ann", domain_id=fake.add_domain("corp"))
    fake.add_user("bob")

    assert run(*args, "--yes").returncode == 2
    assert fake.writes == []


def test_id_wins_over_a_name(fake, offboard):
    user = fake.add_user("ann")
    fake.add_user(user, "federated")
    assert offboard(user, "--domain", "Default", "--dry-run")["user"]["id"] == user


def test_name_in_a_truncated_list_is_refused(fake, run):
    fake.add_user("ann")
    fake.truncated.add("/users")
    assert "cannot check that the name is unique" in run("ann", "--yes").stderr
    assert fake.writes == []


def test_own_account_is_refused(fake, offboard):
    fake.add("users", "admin", name="admin", domain_id="default")
    assert "your own" in offboard("admin", "--yes", status=1)["refusal"]
    assert fake.writes == []


def test_last_administrator_needs_a_usable_successor(fake, offboard):
    fake.add("role_inferences", "1", prior_role={"id": "owner-id"}, implies=[{"id": "deputy-id"}])
    fake.add("role_inferences", "2", prior_role={"id": "deputy-id"}, implies=[{"id": "admin-id"}])
    fake.assign("owners", "owner", actor="group")
    fake.join(fake.add_user("ann"), "owners")

    fake.join(fake.add_user("disabled", enabled=False), "owners")
    fake.join(fake.add_user("closed", domain_id=fake.add("domains", "old", name="old", enabled=False)), "owners")
    fake.assign(fake.add_user("lesser"), "admin", "lab")
    for name, role, project in (("nova", "service", "lab"), ("glance", "admin", "service")):
        service = fake.add_user(name)
        fake.join(service, "owners")
        fake.assign(service, role, project)

    assert "is the last administrator" in offboard("ann", "--yes", status=1)["refusal"]
    assert fake.writes == []

    fake.join(fake.add_user("bob"), "owners")
    assert offboard("ann", "--yes")["complete"]


def test_domain_scope_cannot_rule_out_the_last_administrator(fake, variables, offboard):
    variables |= {"OS_PROJECT_ID": "", "OS_DOMAIN_ID": "default"}
    result = offboard(fake.add_user("ann"), "--yes", status=1)
    assert gaps(result) == {("filtered", "roles outside the domain")}
    assert fake.writes == []


def test_incomplete_lists_fail_the_run_but_the_user_is_disabled(fake, offboard):
    user = fake.add_user("ann")
    fake.add_grant(user, "client", "heat")
    fake.has_system_role = False
    fake.truncated.add(f"/users/{user}/application_credentials")
    fake.intercept = {"GET /OS-OAUTH1/consumers": error(403), "GET /v4/service-grants": error(503)}.get

    offboard("ann", "--dry-run", status=1)
    result = offboard("ann", "--yes", status=1)
    assert not result["user"]["canLogIn"]
    assert gaps(result) == {
        ("truncated", "application credentials"),
        ("forbidden", "OAuth1 consumers"),
        ("filtered", "grants"),
        ("failed", "grants"),
    }


def test_ignored_write_is_noticed(fake, offboard):
    user = fake.add_user("ann")
    fake.add_access(user)
    fake.intercept = lambda request: (204, None) if request.startswith("DELETE") else None
    assert ("oauth1-token", "active") in states(offboard("ann", "--yes", status=1))


def test_only_the_users_own_access_is_deleted(fake, offboard):
    bob = fake.add_user("bob")
    fake.add_access(bob)
    fake.add_grant(bob, "user", "carol")
    ann = fake.add_user("ann", "directory")
    fake.add_trust(ann, "heat", expires_at="2001-01-01T00:00:00.000000Z")
    untouched = copy.deepcopy(fake.objects)

    fake.add_access(ann)
    fake.add_ec2(bob, "by-ann", trust_id=fake.add_trust(bob, ann))
    fake.add_grant(bob, "user", ann)
    fake.add_grant(ann, "client", "heat")

    offboard("ann", "--yes", status=1)
    assert fake.objects == untouched


def test_disabled_directory_user_leaves_nothing_to_inherit(fake, offboard):
    ann = fake.add_user("ann", "directory", enabled=False)
    fake.add_access(ann)
    fake.add_grant(ann, "client", "heat")
    fake.add("credentials", "second-factor", type="totp", user_id=ann, blob="GEZDGNBV")

    result = offboard("ann", "--yes")

    assert {state for kind, state in states(result) if kind != "group-role"} == {"gone"}
    assert [path for path, item in fake.objects.items() if ann in f"{path} {item}"] == [f"/users/{ann}"]
    assert any("role add" in command for command in result["undo"])


def test_stacks_and_workloads_are_named(fake, variables, offboard):
    user = fake.add_user("ann")
    fake.add_trust(user, "heat")
    fake.add_grant(user, "workload", "deploy")
    fake.add_stack("web", "ann")
    fake.add_stack("shared", "bob")
    fake.add_stack("of-a-namesake", "ann", "other")

    def dependents():
        return {item["name"]: item["certain"] for item in offboard("ann", "--dry-run")["dependents"]}

    assert dependents() == {"web": True, "deploy": False}

    fake.add_grant(user, "client", "heat")
    assert dependents() == {"web": True, "shared": False, "deploy": False}

    variables |= {"OS_PROJECT_ID": "", "OS_SYSTEM_SCOPE": "all"}
    assert gaps(offboard("ann", "--dry-run", status=1)) == {("filtered", "stacks")}


@pytest.mark.parametrize("source", ["federated", "missing"])
def test_rerun_finishes_after_a_crash_at_any_write(fake, offboard, source):
    user = "f" * 64 if source == "missing" else fake.add_user("ann", source)
    fake.add_access(user)
    fake.add_ec2("bob", "by-ann", trust_id=fake.add_trust("bob", user))
    initial = copy.deepcopy(fake.objects)

    offboard(user, "--yes")
    finished = fake.objects

    for point in range(len(fake.writes)):
        fake.objects = copy.deepcopy(initial)
        fake.requests.clear()
        fake.intercept = lambda _, point=point: (0, None) if len(fake.writes) > point else None
        offboard(user, "--yes", status=1)

        fake.intercept = lambda _: None
        offboard(user, "--yes")
        assert fake.objects == finished


def test_failed_deletion_does_not_stop_the_others(fake, offboard):
    user = "f" * 64
    key = fake.add_ec2("bob", "by-ann", trust_id=fake.add_trust("bob", user))
    fake.intercept = {f"DELETE /credentials/{key}": error(500)}.get

    result = offboard(user, "--yes", status=1)
    assert [failure["object"] for failure in result["failures"]] == [f"trust-ec2-credential {key}"]
    assert ("received-trust", "gone") in states(result)


def test_errors_escape_names(fake, run):
    name = "ann\x1b[2J"
    user = fake.add_user(name)
    fake.assign(user, "admin")
    fake.add_user(name, "federated")

    for argument in (user, name, f"{name}x"):
        assert "\x1b" not in run(argument, "--yes").stderr


def test_name_may_look_like_an_id(fake, offboard):
    user = fake.add_user("a" * 32, "federated")
    assert offboard("a" * 32, "--dry-run")["user"]["id"] == user


def deleted_user(fake, trace):
    """Return the ID and the domain of `ann`, who was deleted in a directory and left only `trace`."""
    domain_id = fake.add_domain("corp")
    if trace == "record":
        fake.records.append({"id": "e" * 64, "name": "Ann", "domain_id": domain_id})
        return "e" * 64, "corp"
    if trace == "unmapped-id":
        fake.add_ec2("ann", "key")
        return "ann", "Default"

    id = hashlib.sha256(f"{domain_id}userann".encode()).hexdigest()
    fake.add_ec2(id, "key")
    return id, "corp"


@pytest.mark.parametrize("trace", ["record", "derived-id", "unmapped-id"])
def test_deleted_user_is_found_and_makes_a_bare_name_ambiguous(fake, run, offboard, trace):
    user, domain = deleted_user(fake, trace)
    namesake = fake.add_user("ann", domain_id=fake.add_domain("other"))

    done = run("ann", "--yes")
    assert (done.returncode, fake.writes) == (2, [])
    assert all(text in done.stderr for text in (user, domain, namesake, "other"))

    result = offboard("ann", "--domain", domain, "--yes")
    assert (result["user"]["id"], result["user"]["domainName"], result["warnings"]) == (user, domain, [])
    assert fake.objects[f"/users/{namesake}"]["enabled"]


@pytest.mark.parametrize("trace", ["record", "unmapped-id"])
def test_deleted_user_of_another_domain_is_left_alone(fake, run, trace):
    user, _ = deleted_user(fake, trace)
    fake.add_access(user)

    assert run(user, "--domain", fake.add_domain("other"), "--yes").returncode == 2
    assert fake.writes == []


def test_failed_search_for_a_deleted_user_refuses_a_bare_name(fake, run):
    deleted_user(fake, "derived-id")
    fake.add_user("ann")
    fake.intercept = {"GET /credentials": error(503)}.get

    assert (run("ann", "--yes").returncode, fake.writes) == (1, [])
    assert run("ann", "--domain", "Default", "--yes").returncode == 0


def test_bare_name_warns_and_the_plan_has_names(fake, run):
    user = fake.add_user("ann", domain_id=fake.add_domain("corp"), email="ann@example.org")
    fake.add("projects", "lab", name="Laboratory")
    fake.add_trust(user, fake.add_user("robert"))

    done = run("ann", "--dry-run")
    assert done.returncode == 0
    assert "--domain" in done.stderr
    assert all(name in done.stdout for name in ("corp", "ann@example.org", "Laboratory", "robert"))
    assert run(user, "--dry-run").stderr == ""


@pytest.mark.parametrize(
    ("name", "role", "project"),
    [
        ("nova", "service", "lab"),
        ("nova", "implies-service", ""),
        ("glance", "member", "services"),
        ("heat_domain_admin", "member", "lab"),
        ("admin", "admin", ""),
    ],
)
def test_service_account_needs_the_option(fake, offboard, name, role, project):
    fake.add("roles", "service-id", name="service")
    fake.add("role_inferences", "1", prior_role={"id": "implies-service-id"}, implies=[{"id": "service-id"}])
    fake.assign(fake.add_user("successor"), "admin")
    user = fake.add_user(name)
    fake.join(user, "robots")
    fake.assign("robots", role, project, actor="group")

    refused = offboard(user, "--yes", status=1)
    assert "--allow-service-account" in refused["refusal"]
    assert (refused["undo"], fake.writes) == ([], [])

    allowed = offboard(user, "--yes", "--allow-service-account")
    assert allowed["complete"]
    assert allowed["warnings"]


def test_unreadable_roles_may_be_those_of_a_service(fake, offboard):
    fake.assign(fake.add_user("successor"), "admin")
    user = fake.add_user("nova")
    fake.intercept = {f"GET /users/{user}/groups": error(503)}.get

    assert "--allow-service-account" in offboard(user, "--yes", status=1)["refusal"]
    assert fake.writes == []


def test_bootstrap_roles_under_another_name_warn(fake, offboard):
    fake.assign(fake.add_user("successor"), "admin")
    user = fake.add_user("root")
    fake.assign(user, "admin")
    fake.assign(user, "admin", "admin")

    assert offboard(user, "--dry-run")["warnings"]


@pytest.mark.parametrize("status", [500, 502, 0])
def test_failed_exchange_falls_back_to_the_project_token(fake, offboard, status):
    user = fake.add_user("ann")
    fake.add_grant(user, "client", "heat")
    fake.has_system_role = False
    fake.system_refusal = error(status)

    result = offboard(user, "--yes", status=1)
    assert not result["user"]["canLogIn"]
    assert gaps(result) == {("filtered", "grants")}


def test_undo_names_the_cloud_and_only_this_runs_changes(fake, tmp_path):
    user = fake.add_user("ann")
    auth = {"auth_url": fake.url, "user_id": "admin", "password": fake.password, "project_id": "admin"}
    clouds = tmp_path / "clouds.yaml"
    clouds.write_text(json.dumps({"clouds": {"my lab": {"auth_type": "v3password", "auth": auth}}}))
    offboard = partial(running.report, tmp_path, {"OS_CLIENT_CONFIG_FILE": str(clouds)}, "--os-cloud", "my lab")

    assert offboard(user, "--yes")["undo"] == [f"openstack --os-cloud 'my lab' user set --enable {user}"]
    assert offboard(user, "--yes")["undo"] == []


def test_last_administrator_is_checked_again_after_the_prompt(fake, variables, tmp_path):
    leaver = fake.add_user("ann")
    successor = fake.add_user("bob")
    for user in (leaver, successor):
        fake.assign(user, "admin")

    argv = [sys.executable, "-m", "moorage.cli", "keystone", "offboard", leaver]
    options = {"env": environment(tmp_path, variables), "stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
    master, slave = os.openpty()

    with (
        os.fdopen(slave) as terminal,
        subprocess.Popen(argv, stdin=terminal, text=True, **options) as process,
        os.fdopen(master, "wb", buffering=0) as keyboard,
    ):
        assert "To undo:\n" in process.stdout  # the plan is complete, and was not refused
        fake.objects[f"/users/{successor}"]["enabled"] = False
        keyboard.write(b"y\n")
        _, errors = process.communicate()

    assert (process.returncode, fake.writes) == (1, [])
    assert "is the last administrator" in errors
