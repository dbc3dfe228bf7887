"""The `openstack` commands for workloads, run in process against the real service."""

import json
from types import SimpleNamespace

import pytest
import yaml
from osc_lib.exceptions import CommandError
from tests.delegation.commands import run
from tests.delegation.workloads.harness import ACCOUNT, CEILING, Issuer, audience, grant, log_in, serving_keys

pytestmark = pytest.mark.e2e


@pytest.fixture
async def service(start):
    return await start(workloads=CEILING)


@pytest.fixture(scope="module")
def team(cloud):
    """Two members and a manager of one project. Each test has a store of its own."""
    first = cloud.user("member")
    second = cloud.user("member", project_id=first.project_id)
    return SimpleNamespace(first=first, second=second, manager=cloud.user("manager", project_id=first.project_id))


def key_options(issuer, folder):
    (folder / "keys.json").write_text(json.dumps({"keys": [issuer.jwk]}))
    return f"--issuer {issuer.url} --subject {issuer.subject} --keys {folder}/keys.json"


async def test_created_grant_is_shown_listed_and_usable(service, team, tmp_path):
    cluster = Issuer()
    url = audience(service, team.first.project_id)
    await grant(service, team.first, cluster.grantee("other"))

    output, settings = await run(service, team.first, f"create --workload csi {key_options(cluster, tmp_path)} -f json")

    created = json.loads(output)
    expected = {"grantee": "csi", "subject": ACCOUNT, "key_ids": [cluster.kid], "workload_url": url}
    assert expected.items() <= created.items()
    assert f"moorage-agent {url} --token-file" in settings
    assert (await log_in(service, team.first.project_id, cluster)).status == 201

    shown, _ = await run(service, team.second, f"show {created['id']} -f value -c issuer")
    listed, _ = await run(service, team.second, "list --workload csi -f value -c ID -c Subject")
    assert shown == f"{cluster.url}\n"
    assert listed == f"{created['id']} {ACCOUNT}\n"
    assert cluster.kid in (await run(service, team.second, "list --workload csi -f json"))[0]

    assert "older grants" not in settings
    _, advice = await run(service, team.first, f"create --workload csi {key_options(cluster, tmp_path)} --role reader")
    assert f"{created['id']} from user {team.first.id}" in advice


async def test_listed_issuers_get_their_settings_and_refuse_keys(start, team, tmp_path):
    gitlab = Issuer(subject="project_path:shop/web:ref_type:branch:ref:main")
    async with serving_keys(gitlab, tmp_path) as keys:
        listed = {"workload_issuer.gitlab": keys.options | {"preset": "gitlab"}}
        service = await start(workloads=CEILING, **listed)
        create = "create --workload deploy --claim project_id=5 --claim namespace_id=6"

        with pytest.raises(CommandError, match="repeat the command without") as refusal:
            await run(service, team.first, f"{create} {key_options(gitlab, tmp_path)}")
        _, settings = await run(service, team.first, f"{create} {str(refusal.value).splitlines()[-1]}")

        job = yaml.safe_load(settings.partition(".gitlab-ci.yml:")[2])
        token = gitlab.token(job["id_tokens"]["OS_APPLICATION_CREDENTIAL_SECRET"]["aud"], project_id=5, namespace_id=6)
        credential = {"id": job["variables"]["OS_APPLICATION_CREDENTIAL_ID"], "secret": token}
        login = {"auth": {"identity": {"methods": ["application_credential"], "application_credential": credential}}}
        async with service.session.post(job["variables"]["OS_AUTH_URL"] + "/auth/tokens", json=login) as response:
            assert response.status == 201


async def test_deletion_reports_the_remaining_grants(service, team):
    cluster = Issuer()
    first, second = [await grant(service, user, cluster.grantee()) for user in (team.first, team.second)]
    unrelated = await grant(service, team.first, cluster.grantee("other"))

    output, _ = await run(service, team.first, f"delete {first['id']}")
    assert f"{second['id']} from user {team.second.id}" in output
    assert unrelated["id"] not in output

    output, _ = await run(service, team.second, f"delete {second['id']}")
    assert "can no longer log in" in output


async def test_former_member_is_not_told_that_the_workload_stopped(service, cloud, team):
    leaver = cloud.user("member", "reader", project_id=team.first.project_id)
    own, _ = [await grant(service, user, Issuer().grantee()) for user in (leaver, team.first)]
    leaver.unassign("member")
    leaver.token = leaver.login(leaver.scope)

    output, _ = await run(service, leaver, f"delete {own['id']}")

    assert "may have grants from other users" in output


async def test_manager_deletes_all_grants_of_a_name(service, team):
    cluster = Issuer()
    for user in (team.first, team.second):
        await grant(service, user, cluster.grantee())

    with pytest.raises(CommandError, match="Nothing was deleted"):
        await run(service, team.first, "delete --workload csi")
    await run(service, team.manager, "delete --workload csi")

    assert (await log_in(service, team.first.project_id, cluster)).status == 401
    with pytest.raises(CommandError, match="no grant of 'csi'"):
        await run(service, team.manager, "delete --workload csi")


async def test_limit_is_shown_inherited_and_compared(service, team, tmp_path):
    cluster = Issuer()
    unlimited = await grant(service, team.first, cluster.grantee())
    create = f"create --workload csi {key_options(cluster, tmp_path)} -f json"

    _, advice = await run(service, team.first, f"{create} --service image")
    standby, _ = await run(service, team.second, create)
    _, widening = await run(service, team.second, f"{create} --service compute")

    assert f"{unlimited['id']} reaches every service" in advice
    assert json.loads(standby)["services"] == ["image"]
    assert "does not reach compute" in widening
    assert (await run(service, team.first, "list --workload csi"))[0].count("image") == 2
    assert "Services" not in (await run(service, team.first, "list -f json"))[0]
