"""A mapping that is too long for the column of Keystone's database on MySQL."""

import pytest
import yaml
from tests.cli.runner import run_moorage
from tests.keystone.external.harness import stub_harness
from tests.keystone.plan import clouds

from moorage.keystone.backend_settings.mappings.stored_size import size_problem


def rules(count):
    return [
        {
            "remote": [{"type": "OIDC-sub"}, {"type": "OIDC-groups", "anyOneOf": [f"urn:campus:unit:{number}"]}],
            "local": [{"user": {"name": "{0}"}, "group": {"name": "staff", "domain": {"name": "acme"}}}],
        }
        for number in range(count)
    ]


@pytest.mark.parametrize(("count", "is_too_long"), [(150, False), (250, True)])
def test_lint_warns(tmp_path, count, is_too_long):
    backend = clouds.oidc()
    backend["spec"]["mappings"] = rules(count)
    (tmp_path / "backend.yaml").write_text(yaml.safe_dump(backend))

    done = run_moorage(("lint", "backend.yaml"), tmp_path)
    assert (done.returncode, "MEDIUMTEXT" in done.stdout + done.stderr) == (0, is_too_long)


@pytest.mark.parametrize(("count", "is_too_long"), [(250, False), (1000, True)])
def test_rules_beyond_one_request_also_name_that_option(count, is_too_long):
    assert ("max_request_body_size" in size_problem(rules(count))) is is_too_long


async def test_failed_write_names_the_column(tmp_path):
    async with stub_harness(tmp_path) as env:
        env.cloud.fail("PUT /v3/OS-FEDERATION/mappings/acme-mapping", 500, times=-1)
        await env.add_keystone()
        await env.add_oidc(mappings=rules(250))
        await env.converge()

        assert "MEDIUMTEXT" in repr((await env.get("acme"))["status"]["conditions"])
