"""Each grant command of the guides accepts the intended job or pod, and refuses its neighbors."""

import pytest
from keystoneauth1.exceptions import BadRequest
from keystoneauth1.token_endpoint import Token
from tests.delegation.commands import run
from tests.delegation.workloads.existing_conf import convert
from tests.delegation.workloads.harness import Issuer, log_in, serving_keys
from tests.docs.commands import ROOT, commands

from moorage_auth.osc.cluster import Cluster

CI = "docs/delegation/ci.md"
CLUSTERS = "docs/delegation/clusters.md"
PREFIX = "openstack service grant "


def recipes(page, heading=""):
    return [line.removeprefix(PREFIX) for line in commands(page, heading) if line.startswith(f"{PREFIX}create --workl")]


def github(ref, environment="production", **claims):
    return {
        "sub": f"repo:OWNER/REPO:environment:{environment}" if environment else f"repo:OWNER/REPO:ref:refs/{ref}",
        "ref": f"refs/{ref}",
        "ref_type": "tag" if ref.startswith("tags/") else "branch",
        "ref_protected": "true",
        "event_name": "push",
        "repository_id": "74",
        "repository_owner_id": "65",
        **claims,
    }


def gitlab(ref_type, ref, *, short=False, **claims):
    return {
        "sub": f"project_path:GROUP/PROJECT:ref_type:{ref_type}" + ("" if short else f":ref:{ref}"),
        "ref": ref,
        "ref_type": ref_type,
        "ref_protected": "true",
        "project_id": "5",
        "namespace_id": "6",
        **claims,
    }


JOBS = {
    ("GitHub", 0): (
        [github("heads/main")],
        [github("heads/anyone"), github("tags/main"), github("pull/7/merge"), github("heads/main", "staging")],
    ),
    ("GitHub tags", 0): (
        [github("tags/v1", "release"), github("tags/v2", "release")],
        [github("tags/mine", "release", ref_protected="false"), github("heads/v1", "release"), github("tags/v1", None)],
    ),
    ("GitLab", 0): ([gitlab("branch", "main")], [gitlab("branch", "anyone"), gitlab("tag", "main")]),
    ("GitLab tags", 0): (
        [gitlab("tag", "v1", short=True), gitlab("tag", "v2", short=True)],
        [gitlab("branch", "v1", short=True), gitlab("branch", "main", short=True)],
    ),
    ("GitLab tags", 1): (
        [gitlab("branch", "main", short=True)],
        [gitlab("branch", "stable", short=True), gitlab("tag", "main", short=True)],
    ),
}
"""The jobs to accept and to refuse, by a recipe's heading and its position under it."""
REFUSED_CHANGES = {
    "github": [
        {"repository_id": "75"},
        {"repository_owner_id": "66"},
        *({"event_name": name} for name in ("pull_request", "pull_request_target", "issue_comment", "workflow_run")),
    ],
    "gitlab": [{"project_id": "7"}, {"namespace_id": "8"}, {"ref_protected": "false"}],
}


async def create(node, user, line):
    auth = Token(node.public, user.token)
    auth.get_project_id = lambda _: user.project_id
    _, advice = await run(node, user, line, auth)
    return advice


def test_every_recipe_is_tested():
    pages = [str(path.relative_to(ROOT)) for path in (ROOT / "docs").rglob("*.md")]
    assert {page: len(found) for page in pages if (found := recipes(page))} == {CI: len(JOBS), CLUSTERS: 1}


@pytest.mark.parametrize(("heading", "position"), JOBS)
async def test_ci_recipe(restart, ada, tmp_path, heading, position):
    accepted, refused = JOBS[heading, position]
    recipe = recipes(CI, heading)[position].replace("SUBJECT", accepted[0]["sub"])
    name = recipe.split()[2]
    platform = heading.split()[0].lower()
    issuer = Issuer()

    async with serving_keys(issuer, tmp_path) as server:
        node = await restart(**{f"workload_issuer.{platform}": {"preset": platform, **server.options}})
        assert "Warning" not in await create(node, ada, recipe)

        for job in accepted:
            assert (await log_in(node, "ada", issuer, name, **job)).status == 201, job
        for job in [*refused, *(accepted[0] | change for change in REFUSED_CHANGES[platform])]:
            assert (await log_in(node, "ada", issuer, name, **job)).error == (401, "unauthorized"), job


async def test_cluster_recipe(node, ada, monkeypatch):
    cluster = Issuer(subject="system:serviceaccount:default:backup")
    monkeypatch.setattr(Cluster, "issuer", lambda _: cluster.url)
    monkeypatch.setattr(Cluster, "keys", lambda _: [cluster.jwk])
    monkeypatch.setattr(Cluster, "lacks_service_account", lambda *_: False)

    assert "Warning" not in await create(node, ada, *recipes(CLUSTERS))

    assert (await log_in(node, "ada", cluster, "backup")).status == 201
    for issuer, claims in (
        (cluster, {"sub": "system:serviceaccount:default:default"}),
        (cluster, {"sub": "system:serviceaccount:other:backup"}),
        (cluster, {"aud": [cluster.url]}),
        (cluster, {"lifetime": 365 * 86400}),
        (Issuer(subject=cluster.subject, kid=cluster.kid), {}),
    ):
        assert (await log_in(node, "ada", issuer, "backup", **claims)).error == (401, "unauthorized"), claims


async def test_loose_subjects_get_advice(restart, ada, tmp_path):
    line = "create --workload deploy --issuer github --claim repository_id=74 --claim repository_owner_id=65 --subject"

    async with serving_keys(Issuer(), tmp_path) as server:
        node = await restart(**{"workload_issuer.github": {"preset": "github", **server.options}})

        with pytest.raises(BadRequest, match=r"grantee_workload\.claims: .*--any-ref"):
            await create(node, ada, f"{line} repo:a/b:environment:production")
        assert "Warning" not in await create(node, ada, f"{line} repo:a/b:environment:production --any-ref")
        with pytest.raises(BadRequest, match=f"grantee_workload.subject: .*Tags in {CI}"):
            await create(node, ada, f"{line} repo:a/b:ref:refs/tags/*")


@pytest.mark.integration
def test_converted_cloud_conf_keeps_everything_but_the_login(tmp_path):
    login = ["auth-url", "Username", " password ", "# password", "user-id", "trust-id", "trustee-password", "cloud"]
    login += ["application-credential-id", "application-credential-secret", "token", "ca-file"]
    kept = "region = one\n[LoadBalancer]\nfloating-network-id = cloud"

    converted = convert("[Global]\n" + "".join(f'{key}="old"\n' for key in login) + kept, tmp_path)

    assert converted.startswith(f"[Global]\n{kept}\n[Global]\nuse-clouds = true\n")
