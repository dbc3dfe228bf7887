"""Issuers that the operator lists. GitHub and GitLab are mocks with the paths and claims of their documentation."""

import asyncio
import re

import pytest
from aiohttp import web
from tests.delegation.workloads.harness import Issuer, create_grant, grant, grant_id, log_in, serving_keys

from moorage.core.errors import ExternalError
from moorage.delegation.protections import missing_protections
from moorage.delegation.workloads.settings_check import check_workloads

IDS = {"repository_id": "74", "repository_owner_id": "65"}
SUBJECT = "repo:octo-org@65/octo-repo@74:ref:refs/heads/main"
ENVIRONMENT = "repo:octo-org@65/octo-repo@74:environment:production"
OUTAGE = (503, "temporarily_unavailable")


@pytest.fixture
def github():
    return Issuer(subject=SUBJECT, event_name="push", **IDS)


@pytest.fixture
async def server(github, tmp_path):
    async with serving_keys(github, tmp_path) as server:
        yield server


@pytest.fixture
async def node(restart, server, ada):
    node = await restart(**{"workload_issuer.github": {"preset": "github", **server.options}})
    await grant(node, ada, {"name": "csi", "issuer": "github", "subject": SUBJECT, "claims": IDS})
    return node


async def test_keys_are_fetched_once_for_many_logins(node, github, server):
    logins = await asyncio.gather(*(log_in(node, "ada", github) for _ in range(10)))

    assert {login.status for login in logins} == {201}
    assert server.paths == ["/.well-known/jwks"]


async def test_repository_that_took_over_the_name_is_refused(node, github):
    for claims in ({"repository_id": "75"}, {"repository_owner_id": "66"}, {"event_name": "pull_request_target"}):
        assert (await log_in(node, "ada", github, **claims)).status == 401, claims


@pytest.mark.parametrize(
    ("subject", "claims", "names_ref"),
    [
        (SUBJECT, {}, True),
        ("ref:refs/heads/main", {}, True),
        ("project_path:a/b:ref_type:branch:ref:main", {}, True),
        (ENVIRONMENT, {"ref": "refs/heads/main"}, True),
        (ENVIRONMENT, {"ref_path": "refs/heads/main"}, True),
        (ENVIRONMENT, {"workflow_ref": "a/b/.github/workflows/deploy.yml@refs/heads/main"}, True),
        (ENVIRONMENT, {"ref_protected": "true"}, True),
        (ENVIRONMENT, {}, False),
        (ENVIRONMENT, {"ref_protected": "false"}, False),
        (ENVIRONMENT, {"job_workflow_ref": "a/shared/.github/workflows/deploy.yml@refs/heads/main"}, False),
        ("repo:a/b:environment:ref:actor:ada", {}, False),
        ("repo:a/b:pull_request", {}, False),
        ("project_path:a/b:ref_type:branch", {}, False),
    ],
)
async def test_grant_needs_a_branch_or_tag(node, ada, subject, claims, names_ref):
    grantee = {"name": "deploy", "issuer": "github", "subject": subject, "claims": IDS | claims}

    assert (await create_grant(node, ada, grantee)).status == (201 if names_ref else 400)


async def test_grant_for_any_ref_works_and_is_listed(node, ada, github):
    grantee = {"name": "deploy", "issuer": "github", "subject": ENVIRONMENT, "claims": IDS, "any_ref": True}

    created = await grant(node, ada, grantee)

    assert (await log_in(node, "ada", github, "deploy", sub=ENVIRONMENT, ref="refs/heads/any")).status == 201
    [warning] = [warning async for warning in missing_protections(node.ctx)]
    assert re.findall(r"wl-\w+", warning) == [created["id"]]


async def test_grant_needs_the_numeric_ids_and_takes_no_keys(node, ada, github):
    grantee = {"name": "deploy", "issuer": github.url, "subject": SUBJECT}
    for field, change in (
        ("claims", {}),
        ("claims", {"claims": {"repository_id": "74"}}),
        ("claims", {"claims": IDS | {"repository_id": "octo-repo"}}),
        ("keys", {"claims": IDS, "keys": [github.jwk]}),
        ("keys", {"claims": IDS, "keys": [github.jwk], "issuer": "github"}),
    ):
        assert (await create_grant(node, ada, grantee | change)).message.startswith(f"grantee_workload.{field}:")


async def test_one_listed_issuer_cannot_speak_for_another(restart, server, github, ada, tmp_path):
    gitlab = Issuer(subject=SUBJECT, kid=github.kid, project_id="5", namespace_id="6", **IDS)
    (tmp_path / "gitlab").mkdir()

    async with serving_keys(gitlab, tmp_path / "gitlab") as other:
        sections = {
            "workload_issuer.github": {"preset": "github", **server.options},
            "workload_issuer.gitlab": {"preset": "gitlab", "max_token_lifetime": 7200, **other.options},
        }
        node = await restart(**sections)
        await grant(node, ada, {"name": "csi", "issuer": "github", "subject": SUBJECT, "claims": IDS})
        claims = {"project_id": "5", "namespace_id": "6"}
        await grant(node, ada, {"name": "deploy", "issuer": "gitlab", "subject": SUBJECT, "claims": claims})

        assert (await log_in(node, "ada", gitlab)).status == 401
        assert (await log_in(node, "ada", gitlab, iss=github.url)).status == 401
        assert (await log_in(node, "ada", gitlab, "deploy", lifetime=7200)).status == 201
        assert (await log_in(node, "ada", github, lifetime=7200)).status == 401
        assert other.paths == ["/oauth/discovery/keys"]


async def test_unknown_keys_cause_one_fetch_per_ten_seconds(node, github, server, advance):
    assert (await log_in(node, "ada", github)).status == 201

    for _ in range(5):
        github.rotate()
        assert (await log_in(node, "ada", github)).error == OUTAGE
    assert len(server.paths) == 1

    advance(10)
    assert (await log_in(node, "ada", github)).status == 201
    assert len(server.paths) == 2


async def test_withdrawn_key_stops_working_after_five_minutes(node, github, server, advance):
    assert (await log_in(node, "ada", github)).status == 201

    server.response = lambda: web.json_response({"keys": [{"kty": "OKP", "kid": github.kid}, Issuer().jwk]})
    advance(300)

    assert (await log_in(node, "ada", github)).status == 401


@pytest.mark.parametrize(
    "response",
    [
        lambda: web.Response(status=500),
        lambda: web.Response(status=302, headers={"Location": "/elsewhere"}),
        lambda: web.Response(text="<html>"),
        lambda: web.json_response({"keys": [], "padding": "x" * 300_000}),
        lambda: web.json_response({"keys": []}),
    ],
    ids=["error", "redirect", "html", "oversized", "empty"],
)
async def test_keys_outlast_an_outage_for_an_hour(node, github, server, advance, response):
    assert (await log_in(node, "ada", github)).status == 201

    server.response = response
    advance(3500)
    assert (await log_in(node, "ada", github)).status == 201
    assert (await log_in(node, "ada", Issuer(github.url, SUBJECT))).error == OUTAGE

    advance(101)
    assert (await log_in(node, "ada", github)).error == OUTAGE
    assert (await log_in(node, "ada", github, "unknown")).error == OUTAGE

    server.response = None
    advance(10)
    assert (await log_in(node, "ada", github)).status == 201
    assert set(server.paths) == {"/.well-known/jwks"}


async def test_untrusted_certificate_gives_no_keys(node, restart, github):
    node = await restart(**{"workload_issuer.github": {"preset": "github", "url": github.url}})

    assert (await log_in(node, "ada", github)).error == OUTAGE
    with pytest.raises(ExternalError, match=r"workload_issuer\.github\.jwks_uri"):
        [warning async for warning in check_workloads(node.ctx)]


async def test_removing_an_issuer_pauses_its_grants(restart, server, github, ada):
    node = await restart(**{"workload_issuer.ci": {"jwks_uri": f"{github.url}/keys", **server.options}})
    created = await grant(node, ada, {"name": "csi", "issuer": "ci", "subject": SUBJECT})
    assert (await log_in(node, "ada", github)).status == 201

    unlisted = await restart()
    assert (await log_in(unlisted, "ada", github)).status == 401
    assert (await unlisted.show(created, token=ada.token))["service_grant"]["paused_reason"] == "issuer_not_accepted"

    stricter = {"jwks_uri": f"{github.url}/keys", "required_claims": "environment", **server.options}
    node = await restart(**{"workload_issuer.ci": stricter})
    assert (await log_in(node, "ada", github)).error == (401, "grant_disabled")


def listing(server, **options):
    return {"workload_issuer.eks": {"jwks_uri": f"{server.issuer.url}/keys", **server.options, **options}}


async def test_issuer_becomes_listed_without_a_gap(restart, server, github, ada, advance):
    with_keys = await grant(await restart(), ada, github.grantee())

    node = await restart(**listing(server))
    [warning] = [warning async for warning in check_workloads(node.ctx)]
    assert "pauses 1 grant " in warning
    assert "uploaded_keys = true" in warning
    assert (await log_in(node, "ada", github)).status == 401

    node = await restart(**listing(server, uploaded_keys=True))
    assert [warning async for warning in check_workloads(node.ctx)] == []
    without_keys = await grant(node, ada, github.grantee(keys=[]))
    assert grant_id(await log_in(node, "ada", github)) == with_keys["id"]

    github.rotate()
    advance(10)
    assert grant_id(await log_in(node, "ada", github)) == without_keys["id"]

    await node.delete(with_keys, token=ada.token)
    node = await restart(**listing(server))
    assert [warning async for warning in check_workloads(node.ctx)] == []
    assert (await log_in(node, "ada", github)).status == 201


async def test_cluster_that_shares_a_listed_url_stays_independent(restart, server, github, ada, advance):
    other = Issuer(github.url, SUBJECT)
    node = await restart(**listing(server, uploaded_keys=True))
    await grant(node, ada, other.grantee("other"))
    await grant(node, ada, github.grantee(keys=[]))

    assert (await log_in(node, "ada", other)).status == 401
    assert (await log_in(node, "ada", github, "other")).status == 401
    assert (await log_in(node, "ada", other, "other")).status == 201

    server.response = lambda: web.Response(status=500)
    advance(3601)
    assert (await log_in(node, "ada", other, "other")).status == 201


async def test_issuer_outage_selects_no_newer_grant_with_keys(restart, server, github, ada):
    node = await restart(**listing(server, uploaded_keys=True))
    await grant(node, ada, github.grantee(keys=[]))
    await grant(node, ada, github.grantee())
    server.response = lambda: web.Response(status=500)

    assert (await log_in(node, "ada", github)).error == OUTAGE
    assert (await log_in(node, "ada", github, "unknown")).error == OUTAGE


async def test_issuer_outage_leaves_an_older_grant_with_keys_usable(restart, server, github, ada):
    node = await restart(**listing(server, uploaded_keys=True))
    with_keys = await grant(node, ada, github.grantee())
    await grant(node, ada, github.grantee(keys=[]))
    server.response = lambda: web.Response(status=500)

    assert grant_id(await log_in(node, "ada", github)) == with_keys["id"]


async def test_issuer_outage_selects_no_paused_grant_with_keys(restart, server, github, ada):
    await grant(await restart(), ada, github.grantee())
    node = await restart(**listing(server))
    server.response = lambda: web.Response(status=500)

    assert (await log_in(node, "ada", github)).error == OUTAGE
