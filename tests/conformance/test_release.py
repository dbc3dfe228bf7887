"""`make dist` and the hosted workflow."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
import yaml
from tests.real.etcd import CACHE, built

from moorage import __version__

pytestmark = pytest.mark.conformance
ROOT = Path(__file__).parents[2]
HELM = CACHE / "helm-3.19.0" / "bin" / "helm"
REGISTRY = "images.example.com:5000/team"


def package_chart(registry, folder):
    argv = [sys.executable, ROOT / "tools/package_chart.py", f"--registry={registry}", folder]
    environment = os.environ | {"PATH": str(built(HELM).parent)}
    return subprocess.run(argv, env=environment, capture_output=True, text=True, check=False)


def default_image(folder):
    """The operator's image, when the packaged chart is rendered without values."""
    chart = folder / f"moorage-{__version__}.tgz"
    argv = [built(HELM), "template", "moorage", chart, "--namespace", "moorage-system"]
    output = subprocess.run(argv, capture_output=True, text=True, check=True).stdout

    [deployment] = [item for item in yaml.safe_load_all(output) if item and item["kind"] == "Deployment"]
    return deployment["spec"]["template"]["spec"]["containers"][0]["image"]


def test_dist_builds_everything_with_one_version(tmp_path):
    subprocess.run(["make", "dist", f"DIST={tmp_path}", f"REGISTRY={REGISTRY}/"], cwd=ROOT, check=True)
    assert sorted(path.name for path in tmp_path.glob("[!.]*")) == [
        f"moorage-{__version__}-py3-none-any.whl",
        f"moorage-{__version__}.tgz",
        f"moorage_agent-{__version__}-py3-none-any.whl",
        "moorage_agent.py",
        f"moorage_auth-{__version__}-py3-none-any.whl",
    ]
    assert default_image(tmp_path) == f"{REGISTRY}/moorage:{__version__}"


def test_a_chart_without_a_registry_keeps_its_default_image(tmp_path):
    assert package_chart("", tmp_path).returncode == 0
    assert default_image(tmp_path) == f"moorage:{__version__}"


@pytest.mark.parametrize("registry", ["oci://images.example.com", "images.example.com/Team", "a b", "a/b:1"])
def test_a_malformed_registry_is_refused(tmp_path, registry):
    done = package_chart(registry, tmp_path)

    assert done.returncode == 2
    assert "REGISTRY" in done.stderr
    assert list(tmp_path.iterdir()) == []


@pytest.mark.acceptance
def test_one_generate_run_spreads_a_new_version(tmp_path):
    for folder in ("deploy", "docs", "examples", "locks", "packages", "src", "tools"):
        shutil.copytree(ROOT / folder, tmp_path / folder, ignore=shutil.ignore_patterns("__pycache__"))
    project = (ROOT / "pyproject.toml").read_text()
    (tmp_path / "pyproject.toml").write_text(project.replace(f'\nversion = "{__version__}"', '\nversion = "99.0.0"'))
    generate, environment = (
        [sys.executable, tmp_path / "tools/generators/generate.py"],
        os.environ | {"PYTHONPATH": "src"},
    )

    subprocess.run(generate, cwd=tmp_path, env=environment, check=True)

    assert subprocess.run([*generate, "--check"], cwd=tmp_path, env=environment, check=False).returncode == 0
    assert "99.0.0" in (tmp_path / "docs/reference/delegation-openapi.json").read_text()
    assert '__version__ = "99.0.0"' in (tmp_path / "packages/moorage-agent/moorage_agent.py").read_text()


def test_workflow_passes_actionlint():
    workflows = sorted((ROOT / ".github" / "workflows").iterdir())
    subprocess.run([built(CACHE / "actionlint-1.7" / "bin" / "actionlint"), *workflows], cwd=ROOT, check=True)
