"""What `moorage plan` marks, hides and admits that it cannot see."""

import asyncio
import json

import pytest
import yaml
from tests.cli.runner import run_moorage
from tests.keystone.external.stub_cloud import BIND_PASSWORD
from tests.keystone.plan import clouds
from tests.keystone.plan.clouds import adopting, ldap, oidc, prerequisites, with_roles
from tests.keystone.plan.results import marks, reasons
from tests.secret_table import CANARY, SECRETS

from moorage.core.errors import InputError
from moorage.core.pause import PAUSE, PAUSED


@pytest.mark.parametrize(
    ("backend", "expected"),
    [
        (ldap(), set()),
        (ldap(filter=None), {("config", "widens-access", True)}),
        (ldap(filter="(&(ou=staff)(l=north))"), {("config", "cuts-access", True)}),
        (oidc(roles=()), set()),
        (oidc(), {("role_assignment", "widens-access", True)}),
    ],
)
async def test_an_adoption_is_marked(env, backend, expected):
    clouds.add_directory(env.cloud)
    clouds.add_provider(env.cloud)

    plan = await env.plan([*prerequisites(env.auth_url), adopting(backend)], cluster=False)

    assert marks(plan) == expected


@pytest.mark.parametrize("backend", [ldap(idAttribute="entryUUID"), oidc(claim="OIDC-email")])
async def test_new_user_ids_are_marked_and_held(env, backend):
    await env.apply([*prerequisites(env.auth_url), ldap(), oidc()])

    plan = await env.plan([backend])

    assert ("changes-user-ids", True) in {mark[1:] for mark in marks(plan)}
    assert reasons(plan) == ["ChangeHeldBack"]


@pytest.mark.parametrize("cluster", [True, False])
@pytest.mark.parametrize("adopts", [True, False])
async def test_applied_manifests_change_nothing_until_they_are_deleted(env, cluster, adopts):
    backends = [ldap(), oidc(roles=())]
    if adopts:
        clouds.add_directory(env.cloud)
        clouds.add_provider(env.cloud)
        backends = map(adopting, backends)
    manifests = [*prerequisites(env.auth_url), *backends]
    await env.apply(manifests)

    plan = await env.plan(manifests, cluster=cluster)
    assert (plan.changes, plan.obstacles) == ([], [])
    assert ("status" in {gap.id for gap in plan.gaps}) is not cluster

    deletion = await env.plan(manifests, cluster=cluster, delete=True)
    cut = set() if adopts else {"config", "identity_provider", *(["web_server_files"] if cluster else [])}
    assert marks(deletion) == {(kind, "cuts-access", False) for kind in cut}
    assert deletion.changes
    assert not deletion.obstacles


@pytest.mark.parametrize(("on_delete", "action"), [(None, "update"), ("Delete", "delete")])
async def test_deletion_shows_what_happens_to_federated_users(env, on_delete, action):
    backend = oidc(roles=())
    backend["spec"] |= {"onDelete": on_delete} if on_delete else {}
    manifests = [*prerequisites(env.auth_url), backend]
    await env.apply(manifests)
    before = dict(env.cloud.federated.log_in("acme", "ann"))

    deletion = await env.plan(manifests, delete=True)

    [change] = (item for item in deletion.changes if item.title == "user ann")
    assert (change.action, change.effects, deletion.obstacles) == (action, {"cuts access"}, [])
    assert list(env.cloud.federated.users.values()) == [before]


async def test_secrets_that_were_stored_by_hand_are_hidden(env):
    clouds.add_directory(env.cloud)
    for config in env.cloud.configs.values():
        config["ldap"] = SECRETS | config["ldap"]

    plan = await env.plan([*prerequisites(env.auth_url), adopting(ldap())], cluster=False)

    output = json.dumps(plan.to_wire())
    assert CANARY not in output
    assert "ldap.transport_url" in output


def role_changes(plan):
    changes = plan.to_wire()["changes"]
    return [(item["object"], *item["effects"]) for item in changes if item["kind"] == "role_assignment"]


@pytest.mark.parametrize("domain_config", ["API", "Files"])
async def test_roles_of_a_new_directory_are_listed_although_its_groups_are_not_seen(env, domain_config):
    plan = await env.plan([*prerequisites(env.auth_url, domain_config), with_roles(staff="member")], cluster=False)

    assert role_changes(plan) == [("role member of group staff on domain corp", "widens-access")]
    assert {gap.id: gap.object for gap in plan.gaps}["groups"] == "group staff of domain corp"
    assert not plan.obstacles


async def test_edits_of_directory_roles_are_listed(env):
    env.cloud.directory_groups = {"1": "staff", "2": "ops"}
    manifests = [*prerequisites(env.auth_url), with_roles(staff="member")]
    await env.apply(manifests)
    revocation = ("role member of group staff on domain corp", "cuts-access")

    assert (await env.plan(manifests, cluster=False)).changes == []
    assert role_changes(await env.plan(manifests, delete=True)) == [revocation]

    plan = await env.plan([with_roles(ops="reader", typo="reader")])
    assert role_changes(plan) == [revocation, ("role reader of group ops on domain corp", "widens-access")]
    assert reasons(plan) == ["GroupNotFound"]
    assert "groups" not in {gap.id for gap in plan.gaps}


async def test_a_paused_backend_is_blocked(env):
    await env.apply([*prerequisites(env.auth_url), ldap()])
    await env.edit(annotations={PAUSE: "true"})

    plan = await env.plan([ldap(filter=None)])

    assert (plan.changes, reasons(plan)) == ([], [PAUSED])


async def test_foreign_names_block_a_backend(env):
    clouds.add_directory(env.cloud, "CORP")
    clouds.add_provider(env.cloud, "other")

    backends = [ldap(), oidc(issuer=f"{clouds.PROVIDER}/other")]
    plan = await env.plan([*prerequisites(env.auth_url), *backends], cluster=False)

    assert reasons(plan) == ["DomainAlreadyExists", "RemoteIDTaken"]


async def test_unusable_manifests_are_refused(env):
    with pytest.raises(InputError, match="no ExternalKeystone"):
        await env.plan([ldap()], cluster=False)
    with pytest.raises(InputError, match=r"spec\.ldap\.users\.treeDN"):
        await env.plan([*prerequisites(env.auth_url), ldap(treeDN=None)], cluster=False)


@pytest.mark.slow
async def test_the_command_has_a_status_for_each_result_and_shows_no_secret(env, tmp_path):
    async def plan(backend, *options):
        given = yaml.safe_dump_all([*prerequisites(env.auth_url), backend])
        variables = clouds.credentials(env.cloud)
        result = await asyncio.to_thread(run_moorage, ["plan", "-", *options], tmp_path, given=given, env=variables)

        for secret in (BIND_PASSWORD, "cn=svc", "client-secret", env.cloud.password, "\x1b"):
            assert secret not in result.stdout + result.stderr
        return result.returncode, result.stdout

    status, text = await plan(ldap())
    assert status == 4
    assert "+ create LDAP configuration of domain corp  [WIDENS ACCESS]" in text
    assert (await plan(ldap(), "-o", "json"))[0] == 4
    assert (await plan(ldap(), "--delete"))[0] == 0

    clouds.add_provider(env.cloud)
    env.cloud.federated.providers["acme"]["description"] = "\x1b[2J"
    status, text = await plan(adopting(oidc(claim="OIDC-email")))
    assert status == 1
    assert "[CHANGES USER IDS]" in text

    env.cloud.fail("GET /v3/OS-FEDERATION", 403, times=9)
    status, text = await plan(adopting(oidc()), "-o", "json")
    assert status == 3
    assert "failed" in {gap["id"] for gap in json.loads(text)["notSeen"]}
    assert env.cloud.writes() == []


async def test_stored_backends_that_the_manifests_lack_are_named(env):
    await env.apply([*prerequisites(env.auth_url), ldap(), oidc()])

    (warning,) = (await env.plan([ldap()])).warnings

    assert warning.startswith("openstack/acme: the manifests lack")


async def test_a_deletion_warns_about_an_unapplied_policy(env):
    backend = ldap()
    await env.apply([*prerequisites(env.auth_url), backend, oidc()])
    backend["spec"]["onDelete"] = "Release"

    (warning,) = (await env.plan([backend], delete=True)).warnings

    assert "spec.onDelete is Release in the manifest" in warning


def admitting(*users):
    backend = adopting(oidc(roles=()))
    backend["spec"]["mappings"][0]["remote"].append({"type": "OIDC-email", "anyOneOf": list(users)})
    return backend


async def adopt_mapping(env, *users):
    """Return the original mapping's list of users."""
    clouds.add_provider(env.cloud)
    condition = {"type": "OIDC-email", "any_one_of": list(users)}
    env.cloud.federated.mappings["acme_openid"]["rules"][0]["remote"].append(condition)

    await env.apply([*prerequisites(env.auth_url), admitting(*users)])
    return condition["any_one_of"]


def changed_lines(plan):
    return [line.split() for line in plan.to_text().splitlines() if line.startswith(("      +", "      -"))]


@pytest.mark.slow
async def test_the_first_edit_of_an_adopted_mapping_and_its_reversal_have_a_diff(env):
    await adopt_mapping(env, "ann")

    edit = await env.plan([admitting("ann", "bob")])
    assert marks(edit) == {("protocol", "widens-access", False)}
    assert changed_lines(edit) == [["+", "-", "bob"]]

    await env.apply([admitting("ann", "bob")])
    await env.edit("acme", onDelete="Restore")
    for delete in (False, True):
        reversal = await env.plan([admitting("ann")], delete=delete)
        assert marks(reversal) == {("protocol", "cuts-access", False)}
        assert changed_lines(reversal) == [["-", "-", "bob"]]


@pytest.mark.slow
@pytest.mark.parametrize("declared", [("ann", "bob"), ("ann", "bob", "cat")])
async def test_a_bypassed_edit_of_the_original_mapping_is_a_warning(env, declared):
    original = await adopt_mapping(env, "ann", "bob")
    await env.apply([admitting(*declared)])
    assert not (await env.plan([admitting(*declared)])).warnings

    original.remove("bob")
    (planned,) = (await env.plan([admitting(*declared)])).warnings
    await env.converge()

    (event,) = (event for event in env.events if event.reason == "MappingEditBypassed")
    assert event.type == "Warning"
    for message in (planned, event.message, (await env.condition("MappingsReady", "acme"))["message"]):
        assert "mapping acme_openid " in message
        assert env.cloud.federated.protocols["acme", "openid"]["mapping_id"] in message

    assert not (await env.plan([admitting("ann")])).warnings


@pytest.mark.slow
async def test_a_failed_fetch_is_a_plain_warning(env, tmp_path):
    backend = oidc(issuer=env.auth_url)
    del backend["spec"]["oidc"]["endpoints"]
    given = yaml.safe_dump_all([*prerequisites(env.auth_url), backend])

    result = await asyncio.to_thread(
        run_moorage, ["plan", "-"], tmp_path, given=given, env=clouds.credentials(env.cloud)
    )

    assert f"warning: fetch failed: {env.auth_url}" in result.stderr
    assert "\x1b" not in result.stderr
    assert "operator's log" not in result.stdout


async def test_temporary_domain_is_assumed_to_find_the_members_of_groups(env):
    env.cloud.directory_groups = {"1": "staff"}
    backend = with_roles(staff="member")
    await env.apply([*prerequisites(env.auth_url), backend])

    backend["spec"]["ldap"]["users"]["filter"] = "(l=north)"
    plan = await env.plan([backend])

    assert reasons(plan) == []
    assert "moorage-trial" not in repr(plan.gaps)
