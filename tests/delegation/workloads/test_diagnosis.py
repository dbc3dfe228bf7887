"""The commands with which a member finds out why a workload fails, or is about to."""

import io
import json
import logging
from typing import NamedTuple

import pytest
from osc_lib.exceptions import CommandError
from tests.delegation.commands import login_of, run
from tests.delegation.workloads.harness import ACCOUNT, Issuer, audience, grant
from tests.delegation.workloads.members import member

from moorage_auth.osc import service_checks

BOB = member("bob")


class Result(NamedTuple):
    output: str
    error: str


@pytest.fixture
def check(node, ada, tmp_path, caplog):
    caplog.set_level(logging.DEBUG, "keystoneauth")

    async def check(token, user=ada, name="csi"):
        (tmp_path / "token").write_text(f"{token}\n")
        stdout = io.StringIO()
        error = ""
        try:
            await run(node, user, f"check --workload {name} --token-file {tmp_path}/token", login_of(user), stdout)
        except CommandError as failure:
            error = str(failure)

        assert not any(part in stdout.getvalue() + error + caplog.text for part in token.split("."))
        return Result(stdout.getvalue(), error)

    return check


async def create(node, user, issuer, folder, options=""):
    (folder / "keys").write_text(json.dumps({"keys": [issuer.jwk, issuer.jwk]}))
    line = f"create --workload csi --issuer {issuer.url} --subject {ACCOUNT} --keys {folder}/keys {options}"
    _, advice = await run(node, user, line, login_of(user))
    return advice


async def test_check_names_each_difference_and_sends_no_signature(node, ada, check, monkeypatch):
    job = Issuer(ref="main")
    await grant(node, ada, job.grantee(claims={"ref": "main"}))
    monkeypatch.setattr(service_checks, "log_in", pytest.fail)

    for change, expected in (
        ({"ref": "dev\x1b"}, r'ref must be "main", but the token has "dev\u001b"'),
        ({"ref": None}, "no such top-level claim"),
        ({"ref": ["main"]}, "only a string, an integer or a boolean"),
        ({"sub": "other"}, f'sub must be "{ACCOUNT}"'),
        ({"iss": "other"}, "iss must be"),
        ({"header": {"kid": "new"}}, f'kid must be "{job.kid}"'),
        ({"aud": "other"}, "aud: must be"),
        ({"iat": 0, "exp": 7200}, "within 3600 seconds after iat, not 7200"),
    ):
        result = await check(job.token(audience(node, "ada"), **change))
        assert expected in result.output
        assert result.error


async def test_check_flags_standby_grants_and_changes_none(node, facts, ada, cluster, check):
    used = await grant(node, ada, cluster.grantee(), role_ids=["reader"])
    ready = await grant(node, BOB, cluster.grantee())
    stale = await grant(node, BOB, Issuer().grantee())
    wider = await grant(node, BOB, cluster.grantee(), role_ids=["member"])
    departed = await grant(node, member("cy"), cluster.grantee())
    facts.deleted.add("cy")

    result = await check(cluster.token(audience(node, "ada")))

    assert not result.error
    assert "ok: login" in result.output
    for level, created, detail in (
        ("ok", used, "is used, with the roles reader"),
        ("ok", ready, "can take over"),
        ("warning", stale, "cannot take over: kid must be"),
        ("warning", wider, "a takeover would change the roles to member, reader"),
        ("warning", departed, "cannot take over: it cannot be used now (grantor_disabled)"),
    ):
        assert f"{level}: grant {created['id']} from user: {detail}" in result.output
    assert (await node.show(departed, token=ada.token))["service_grant"] == departed


async def test_check_flags_a_standby_grant_with_other_services(node, ada, cluster, check):
    await grant(node, ada, cluster.grantee(), services=["compute"])
    same = await grant(node, BOB, cluster.grantee())
    other = await grant(node, BOB, cluster.grantee(), services=["image"])

    result = await check(cluster.token(audience(node, "ada")))

    assert not result.error
    assert f"ok: grant {same['id']} from user: can take over" in result.output
    assert f"warning: grant {other['id']} from user: a takeover would change the services to image" in result.output


async def test_only_a_login_proves_the_signature(node, ada, cluster, check):
    await grant(node, ada, cluster.grantee())
    token = Issuer(kid=cluster.kid).token(audience(node, "ada"))

    assert "failed: login" in (await check(token)).output
    assert "skipped: login" in (await check(token.rpartition(".")[0])).output
    assert (await check(f"Bearer {token}")).error.startswith("--token-file: must hold one JWT")
    assert (await check(token, name="cis")).error.endswith("workloads: csi.")


async def test_only_those_who_see_the_grants_can_compare(node, facts, ada, cluster):
    await grant(node, ada, cluster.grantee())
    facts.assigned["reader"] = {"reader"}
    signed = cluster.token("any")

    async def compare(token, text):
        body = {"unsigned_token": text}
        return (await node.request("POST", "/v4/workloads/ada/csi/compare", json=body, token=token)).status

    tokens = (BOB.token, member("reader").token, member("bob", "other").token)
    assert [await compare(token, signed.rpartition(".")[0]) for token in tokens] == [200, 404, 404]
    assert await compare(ada.token, signed) == 400


async def test_create_warns_of_stale_keys_wider_roles_and_managed_clusters(node, ada, cluster, tmp_path):
    older = await grant(node, BOB, cluster.grantee(), role_ids=["reader"])
    assert "Warning" not in await create(node, ada, cluster, tmp_path)

    cluster.rotate()
    advice = await create(node, ada, cluster, tmp_path, "--role member")
    assert f"{older['id']} lacks a current key" in advice
    assert f"{older['id']} does not name member" in advice

    managed = Issuer("https://oidc.eks.eu-west-1.amazonaws.com/id/A")
    assert "can replace its signing key" in await create(node, ada, managed, tmp_path)


async def test_list_is_narrow_and_finds_an_issuer_or_a_key(node, ada, cluster):
    await node.register()
    await node.grant(ada)
    first = await grant(node, ada, cluster.grantee())
    second = await grant(node, BOB, Issuer("https://other.test").grantee("other"))

    async def listed(options):
        return (await run(node, ada, f"list {options}", login_of(ada)))[0]

    assert await listed(f"--key-id {cluster.kid} -f value -c ID") == f"{first['id']}\n"
    assert await listed("--issuer https://other.test -f value -c ID") == f"{second['id']}\n"
    assert await listed("--workload csi -f value -c Grantor") == "user\n"
    assert max(map(len, (await listed("--workload csi")).splitlines())) <= 120
