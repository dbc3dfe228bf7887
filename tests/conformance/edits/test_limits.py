"""The longest valid list, and the limits and workarounds that docs/guides/gitops.md describes."""

import pytest
import yaml
from tests.cli.runner import run_moorage
from tests.conformance.edits.paths import emptied, filled, replaced
from tests.conformance.edits.samples import samples
from tests.conformance.verdicts import UNCHECKED

from moorage.cinder.types.service import KIND as CINDER
from moorage.pocketid.types.instance import KIND as INSTANCE

TLS = ("spec", "messaging", "tls")
WITH_TLS = next(sample for sample in samples(CINDER) if TLS in filled(sample["spec"]))


@pytest.fixture(autouse=True)
def _clean_up(server):
    yield
    server.delete_all(CINDER)


def test_longest_list_of_namespaces_is_accepted(server):
    names = [f"{number:a>63}" for number in range(512)]
    manifest = replaced(samples(INSTANCE)[0], ("spec", "allowedNamespaces"), names)

    assert server.create(manifest).spec["allowedNamespaces"] == names


def test_moorage_removes_a_block_that_has_no_value(server, tmp_path):
    def moorage(command, manifest):
        words = [command, "-", "--kubeconfig", server.target.kubeconfig, "-n", "default"]
        return run_moorage(words, tmp_path, given=yaml.safe_dump(manifest))

    assert moorage("apply", WITH_TLS).returncode == 0

    assert "-    tls:" in moorage("diff", replaced(WITH_TLS, TLS, None)).stdout.splitlines()
    assert moorage("apply", replaced(WITH_TLS, TLS, None)).returncode == 0
    assert "tls" not in server.stored(WITH_TLS)["spec"]["messaging"]


def test_block_without_a_value_counts_as_empty(server):
    server.apply(WITH_TLS)

    assert server.apply(replaced(WITH_TLS, TLS, None)).spec["messaging"]["tls"] == {}


@pytest.mark.conformance
@pytest.mark.parametrize("server", ["kube_apiserver"], indirect=True)
def test_without_webhooks_a_block_must_be_emptied_by_an_edit(server):
    unchecked = replaced(WITH_TLS, ("metadata", "labels"), {UNCHECKED: ""})
    server.apply(unchecked)

    assert 'Invalid value: "null"' in server.apply(emptied(unchecked, TLS)).refusal

    server.must("PUT", server.path(unchecked), emptied(server.stored(unchecked), TLS))

    assert server.apply(emptied(unchecked, TLS)).spec["messaging"]["tls"] == {}
