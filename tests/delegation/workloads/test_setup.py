"""The configuration of workloads, and a service without SPIFFE."""

import shlex
from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import patch

import aiohttp
import pytest
from click.testing import CliRunner
from tests.delegation.harness import Response, configure
from tests.delegation.static_keystone import STATIC_CLOUD
from tests.delegation.workloads.harness import create_grant, grant, log_in, validate
from tests.real.ports import free_port

from moorage.cli.delegation import command
from moorage.core.errors import InputError, MoorageError
from moorage.delegation.config import load_config
from moorage.delegation.context import open_context
from moorage.delegation.maintenance import maintain
from moorage.delegation.server import run, serve
from moorage.delegation.workloads.settings_check import check_workloads

ISSUER = {"url": "https://ci.test", "jwks_uri": "https://ci.test/keys"}


def invoke(line):
    return CliRunner().invoke(command, shlex.split(line), catch_exceptions=False)


@pytest.fixture
def without_spiffe(tmp_path):
    (tmp_path / "password").write_text("secret")
    flags = (
        f"--auth-url {STATIC_CLOUD.url} --password-file {tmp_path}/password --public-address 127.0.0.1:{free_port()}"
    )
    assert invoke(f"init {tmp_path} {flags} --workload-role member --workload-role reader").exit_code == 0
    return tmp_path / "delegation.conf"


@pytest.mark.parametrize(
    ("field", "sections"),
    [
        ("workloads.max_roles", {"workloads": {"max_roles": "member, Admin"}}),
        ("workloads.max_roles", {"workloads": {"max_roles": "service"}}),
        ("workload_issuer.ci.jwks_uri", {"workload_issuer.ci": {"url": "https://ci.test"}}),
        ("workload_issuer.ci.jwks_uri", {"workload_issuer.ci": ISSUER | {"jwks_uri": "http://ci.test/keys"}}),
        ("workload_issuer.ci.url", {"workload_issuer.ci": {}}),
        ("workload_issuer.ci.preset", {"workload_issuer.ci": ISSUER | {"preset": "gitea"}}),
        ("workload_issuer.b.url", {"workload_issuer.a": ISSUER, "workload_issuer.b": ISSUER}),
        ("workload_issuer.spiffe", {"workload_issuer.spiffe": ISSUER}),
        ("[workload_issuer]", {"workload_issuer": ISSUER}),
    ],
)
def test_invalid_option_is_named(tmp_path, field, sections):
    with pytest.raises(InputError) as error:
        configure(tmp_path, STATIC_CLOUD.url, **sections)
    assert error.value.why.startswith(field)


def test_presets_follow_the_name_or_the_url(tmp_path):
    sections = {
        "workload_issuer.github": {"preset": "github"},
        "workload_issuer.public": {"url": "https://gitlab.com"},
        "workload_issuer.own": ISSUER | {"url": "https://gitlab.com.test/"},
        "workloads": {"max_roles": "member, load balancer"},
    }
    config = configure(tmp_path, STATIC_CLOUD.url, **sections)
    github, public, own = config.workload_issuer.values()

    assert github.jwks_uri == "https://token.actions.githubusercontent.com/.well-known/jwks"
    assert public.numeric_claims == ("project_id", "namespace_id")
    assert (own.url, own.numeric_claims) == ("https://gitlab.com.test/", ())
    assert config.workloads.max_roles == ("member", "load balancer")


async def test_check_warns_of_unknown_and_omitted_roles(restart, node):
    assert [warning async for warning in check_workloads(node.ctx)] == []

    node = await restart(workloads={"max_roles": "member, membre"})
    unknown, omitted = [warning async for warning in check_workloads(node.ctx)]
    assert "membre" in unknown
    assert "imply reader" in omitted


async def test_service_runs_without_spiffe(without_spiffe, facts, ada, cluster):
    config = load_config(without_spiffe)

    async def request(method, path, *, token="", headers=None, **options):
        headers = {"X-Auth-Token": token, **(headers or {})}
        async with session.request(
            method, config.oauth2.public_endpoint + path, headers=headers, **options
        ) as response:
            return Response(response.status, await response.json(), response.headers)

    async with open_context(config) as opened:
        node = SimpleNamespace(ctx=replace(opened, keystone=facts), request=request)
        async with serve(node.ctx), aiohttp.ClientSession() as session:
            await grant(node, ada, cluster.grantee())
            await maintain(node.ctx)

            assert (await validate(node, await log_in(node, "ada", cluster))).status == 200
            assert [(await request("GET", path)).status for path in ("/readyz", "/readyz/node")] == [200, 200]
            discovery = await request("GET", "/v4/oauth2/default/.well-known/openid-configuration")
            assert "mtls_endpoint_aliases" not in discovery.body
            assert (await request("GET", "/v4/self", headers={"X-Client-Assertion": "a.b.c"})).status == 401

            svid = {"name": "csi", "issuer": "spiffe", "subject": "spiffe://cloud.test/a"}
            assert (await create_grant(node, ada, svid)).message.startswith("grantee_workload.issuer:")
            client = {"oauth2_client": {"provider_id": "heat", "spiffe_ids": [svid["subject"]]}}
            refused = await request("POST", "/v4/oauth2/default/clients", token="system", json=client)
            assert "[spiffe]" in refused.message


def test_internal_endpoint_needs_spiffe(without_spiffe):
    text = without_spiffe.read_text()
    without_spiffe.write_text(text.replace("[oauth2]", "[oauth2]\ninternal_endpoint = https://127.0.0.1:8444"))

    with pytest.raises(InputError, match=r"spiffe\.trust_domain"):
        load_config(without_spiffe)


@pytest.mark.parametrize("service", ["nova", "cinder", "glance", "heat"])
def test_configure_asks_for_no_svid_without_spiffe(without_spiffe, service):
    output = invoke(f"configure {service} --config {without_spiffe}").output

    assert "http://127.0.0.1" in output
    assert "spiffe://" not in output
    assert "svid" not in output


@pytest.mark.parametrize(("second", "warns"), [("Reader", False), ("creator", True)])
def test_init_warns_about_a_ceiling_without_reader(tmp_path, second, warns):
    (tmp_path / "password").write_text("secret")
    flags = f"--auth-url {STATIC_CLOUD.url} --password-file {tmp_path}/password --workload-role member"

    result = invoke(f"init {tmp_path} {flags} --workload-role {second}")

    assert result.exit_code == 0
    assert ("workloads.max_roles: lacks reader" in result.stderr) == warns


async def test_serve_warns_about_a_ceiling_without_reader(tmp_path):
    config = configure(tmp_path, STATIC_CLOUD.url, workloads={"max_roles": "member"})

    with patch("moorage.delegation.server._log") as log, pytest.raises(MoorageError):  # it has no store
        await run(config)

    assert "lacks reader" in log.warning.call_args.kwargs["detail"]
