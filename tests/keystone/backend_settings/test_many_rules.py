"""A mapping with a rule for each of a university's departments."""

from unittest.mock import patch

import pytest
import yaml
from tests.keystone.plan import clouds

from moorage.app.offline.lint import lint_files
from moorage.keystone.backend_settings.compare import effects
from moorage.keystone.backend_settings.mappings.simulation import try_backend
from moorage.keystone.mapping import rules
from moorage.keystone.types.backend import KIND


def campus(count, *, has_conditions=True):
    backend = clouds.oidc()
    backend["spec"]["mappings"] = [{"remote": [{"type": "OIDC-sub"}], "local": [{"user": {"name": "{0}"}}]}]

    for number in range(1, count):
        condition = {"type": "OIDC-groups", "anyOneOf": [f"unit:{number}"]} if has_conditions else {"type": "OIDC-sub"}
        group = {"name": f"department-{number}", "domain": {"name": "acme"}}
        backend["spec"]["mappings"].append({"remote": [condition], "local": [{"group": group}]})
    return backend


@pytest.fixture
def lint(tmp_path):
    def lint(new, old=None):
        for name, backend in {"new": new, "old": old}.items():
            (tmp_path / name).write_text(yaml.safe_dump(backend))
        return lint_files([str(tmp_path / "new")], [str(tmp_path / "old")] if old else []).findings

    return lint


def test_last_of_300_rules_applies(lint):
    backend = campus(300)

    assert [finding for finding in lint(backend) if finding.severity == "error"] == []
    mapped = try_backend(KIND.parse(backend).spec, {"sub": "ann", "groups": ["unit:299"]}).mapped
    assert list(mapped.matched) == [0, 299]


def test_refusal_of_too_many_rules_names_the_way_on(lint):
    [finding] = lint(campus(1001))

    assert (finding.path, "whitelist" in finding.message) == ("spec.mappings", True)


def test_work_for_an_edit_of_every_rule_grows_with_their_number(lint):
    def conversions(count):
        with (
            patch.object(rules, "_local", wraps=rules._local) as rendered,
            patch.object(effects, "_rule", wraps=effects._rule) as compared,
        ):
            assert lint(campus(count, has_conditions=False), campus(count))
        return rendered.call_count + compared.call_count

    assert conversions(50) <= 12 * conversions(5)


@pytest.mark.parametrize(("claim", "is_warned"), [("OIDC-email", False), ("OIDC-groups", True)])
def test_group_named_after_a_claim_is_suspect_only_if_that_can_have_several_values(lint, claim, is_warned):
    backend = campus(1)
    group = {"name": "{0}-group", "domain": {"name": "acme"}}
    backend["spec"]["mappings"].append({"remote": [{"type": claim}], "local": [{"group": group}]})

    assert ("spec.mappings[1].local[0].group.name" in [finding.path for finding in lint(backend)]) is is_warned
