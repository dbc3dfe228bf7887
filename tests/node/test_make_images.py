"""`make images`, and the Containerfiles that it builds. tests/cluster builds them with the real buildah."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from moorage.node.containerfile import containerfile
from moorage.node.images.recipe import load

pytestmark = pytest.mark.integration

ROOT = Path(__file__).parents[2]


def run_tool(tmp_path, engine, *arguments):
    """Run the tool with an engine that records its arguments. Return the result and the recorded commands."""
    log = tmp_path / "log"
    log.touch()
    (tmp_path / engine).write_text(f'#!/bin/sh\necho "$@" >> {log}\n')
    (tmp_path / engine).chmod(0o755)
    command = [sys.executable, ROOT / "tools/images.py", *arguments]
    done = subprocess.run(command, env={"PATH": str(tmp_path)}, capture_output=True, text=True)
    return done, [line.split() for line in log.read_text().splitlines()]


@pytest.mark.parametrize("engine", ["buildah", "podman", "docker"])
def test_every_containerfile_is_built_in_a_context_that_has_its_files(tmp_path, engine):
    done, calls = run_tool(tmp_path, engine, "--registry", "images.example.com/", "--push")

    assert done.returncode == 0, done.stderr
    builds = {Path(call[call.index("--file") + 1]): call for call in calls if call[0] == "build"}
    assert set(builds) == set(ROOT.glob("deploy/images/*/Containerfile"))
    assert {call[-2] for call in builds.values()} == {call[1] for call in calls if call[0] == "push"}
    for file, call in builds.items():
        for sources in re.findall(r"^COPY (?!--from)(.*) \S+$", file.read_text(), re.MULTILINE):
            assert all(Path(call[-1], source).exists() for source in sources.split())


def test_the_docs_and_examples_name_only_tags_that_are_built(tmp_path):
    _, calls = run_tool(tmp_path, "docker")
    built = {tuple(call[-2].removeprefix("localhost/").split(":")) for call in calls}
    reference = re.compile(r"""(moorage/[a-z-]+)(?::|,?\s+tag: )["']?([0-9][\w.-]*\w|[0-9])""")

    named = {
        (name, tag, file.name)
        for pattern in ("README.md", "docs/**/*.md", "examples/**/*.yaml")
        for file in ROOT.glob(pattern)
        for name, tag in reference.findall(file.read_text())
    }

    assert [item for item in named if item[:2] not in built] == []
    assert {name for name, _ in built - {item[:2] for item in named}} == {"moorage"}
    assert f"`moorage:{dict(built)['moorage']}`" in (ROOT / "docs/guides/kubernetes.md").read_text()


@pytest.mark.parametrize(
    ("arguments", "named"), [(["--push"], "REGISTRY"), (["nova"], "IMAGES"), (["--engine", "podman"], "ENGINE")]
)
def test_bad_arguments_are_refused_before_any_build(tmp_path, arguments, named):
    done, calls = run_tool(tmp_path, "docker", *arguments)
    assert (done.returncode, calls) == (2, [])
    assert named in done.stderr.splitlines()[-1]


def test_an_inline_file_keeps_its_text_without_a_here_document(tmp_path):
    text, target = "#!/bin/sh\n\n  it's $HOME `id` %s \\n \\\n<<END\n", tmp_path / "new folder" / "file"
    recipe = f"name = 'a'\ntag = '1'\npackages = ['a']\n[files]\n'{target}' = '''\n{text}'''\n"
    (tmp_path / "image.toml").write_text(recipe)
    instructions = containerfile(load(tmp_path)).replace("\\\n", "").splitlines()

    [command] = [line.removeprefix("RUN ") for line in instructions if "printf" in line]
    subprocess.run(["sh", "-c", command], check=True, env={"PATH": os.defpath})

    assert target.read_text() == text


def test_base_is_chosen_by_suite(tmp_path):
    _, calls = run_tool(tmp_path, "docker", "--base=own:{suite}", "mariadb", "cinder-ceph20", "keystone-trixie")
    assert {call[2] for call in calls} == {"BASE=own:bookworm", "BASE=own:forky", "BASE=own:trixie"}


def test_debian_12_base_still_builds_the_released_tags(tmp_path):
    _, calls = run_tool(tmp_path, "docker", "--base=own:12")
    tags = {call[-2].removeprefix("localhost/moorage/") for call in calls}
    assert {"mariadb:10.11", "rabbitmq:3.10", "cinder:29.0.0", "keystone:30.0.0"} <= tags
    assert not {"mariadb:11.8", "rabbitmq:4.0", "cinder:29.0.0-ceph20"} & tags


def test_ceph_sources_reach_only_cinder(tmp_path):
    (tmp_path / "ceph.sources").write_text("abc")
    _, calls = run_tool(tmp_path, "docker", f"--ceph-sources={tmp_path}/ceph.sources")
    assert [call[-2] for call in calls if "APT_SOURCES=YWJj" in call] == ["localhost/moorage/cinder:29.0.0"]
