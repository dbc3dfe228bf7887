"""Moorage parses plain YAML scalars as the real kubectl does."""

import json
from pathlib import Path

import pytest
import yaml
from tests.core.yaml_scalars import SCALARS
from tests.real.kubectl import Kubectl, programs

from moorage.core.yamltext import load_all

pytestmark = [pytest.mark.conformance]


def test_plain_scalars_are_parsed_as_kubectl_parses_them(tmp_path: Path) -> None:
    """`kubectl label --local` needs no server."""
    lines = "".join(f"  k{number}: {word}\n" for number, word in enumerate(SCALARS))
    text = f"apiVersion: x.io/v1\nkind: Thing\nmetadata: {{name: x}}\nspec:\n{lines}"
    kubeconfig = tmp_path / "kubeconfig"
    kubeconfig.write_text(yaml.safe_dump({"apiVersion": "v1", "kind": "Config"}))
    kubectl = Kubectl(kubeconfig, tmp_path, "default", programs()[-1])
    found = json.loads(kubectl("label", "--local", "-o", "json", "-f", "-", "a=b", given=text))["spec"]
    ours = next(load_all(text))["spec"]
    assert {key: (type(value), value) for key, value in ours.items()} == {
        key: (type(value), value) for key, value in found.items()
    }
