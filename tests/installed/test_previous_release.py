"""Run the previous release's pages and examples with its own wheel and with the new one, and compare the results."""

import json
import shutil
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest
import yaml
from tests.compatibility.behavior import breaks
from tests.compatibility.releases import COMMITS, RELEASES
from tests.docs.commands import ROOT, block_commands, blocks, commands, fences
from tests.docs.newcomer import act_for_bob, apply_edit
from tests.docs.reader import fill_in_directory
from tests.installed.recording import RecordingShell
from tests.real import glance
from tests.real.directory import slapd
from tests.real.wheels import build_wheel, run
from uv import find_uv_bin

from moorage.demo.example_files import with_passwords

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(2400)]

GUIDES = (
    "everyday-commands",
    "offboard",
    "tutorial",
    "one-machine",
    "keystone",
    "ldap",
    "roles",
    "not-ready",
    "backup",
)
"""They follow the README in this order, on one machine."""
AFTER_EACH_APPLY = ("status", "get keystones -A", "get idbackend -A", "lint --strict ~/cloud")
EXISTING_CLOUD = ("Preview a change", "2. Attach the directory", "Preview a change", "4. Detach")
LAYOUTS = ("plain", "kolla-ansible", "openstack-ansible", "openstack-helm", "rhoso")
FAILURES_IN_THE_PAGES = [
    ("OS_CLIENT_CONFIG_FILE=~/moorage-clouds.yaml moorage keystone audit --os-cloud moorage", 1),
    ("moorage keystone explain-login zoidberg", 1),
    ("moorage apply --wait -f ~/cloud", 1),
    ("moorage status", 1),
    ("moorage apply --wait -f ~/cloud", 1),
    ("moorage keystone explain-login alice@example.org --backend corp", 1),
    ("moorage plan cloud --os-cloud production --state cloud.state", 4),
    ("moorage apply -f cloud --os-cloud production --state cloud.state --out files", 1),
]
"""Every other command must succeed with the old wheel, because two broken runs would also be equal."""
CORRECTED_RESULTS = set()
"""Differences that are intended. Each needs an entry in the changelog."""


@pytest.fixture(scope="module")
def release(tmp_path_factory):
    folder = tmp_path_factory.mktemp("release")
    run("git", "archive", "--output", folder / "release.tar", COMMITS[RELEASES[-1]], cwd=ROOT)
    run("tar", "-xf", "release.tar", cwd=folder)

    for file in folder.glob("examples/*/*.yaml"):
        file.write_text(with_passwords(file.read_text()))
    return folder


@pytest.fixture(scope="module")
def venvs(release, wheels, tmp_path_factory):
    both = {"old": build_wheel(release, tmp_path_factory.mktemp("dist")), "new": wheels["moorage"]}
    return {name: install(wheel, tmp_path_factory.mktemp(name)) for name, wheel in both.items()}


@pytest.fixture
def shells(release, venvs, tmp_path):
    for name in venvs:
        shutil.copytree(release / "examples", tmp_path / name / "examples")
    return [RecordingShell(venv, tmp_path / name) for name, venv in venvs.items()]


def install(wheel, venv):
    run(find_uv_bin(), "venv", "--python", sys.executable, venv)
    run(find_uv_bin(), "pip", "install", "--compile-bytecode", "--python", venv, wheel)
    return venv


def compare(shells, journey):
    with ThreadPoolExecutor() as pool:
        list(pool.map(journey, shells))

    for shell in shells:
        (shell.home / "results.json").write_text(json.dumps(shell.results))
    return breaks(*(shell.results for shell in shells))


def failures(shell):
    return [(result.command, result.exit_code) for result in shell.results if result.exit_code]


def save_clouds(shell):
    """Give the machine's Keystone the name that the pages use for the reader's own cloud."""
    [cloud] = yaml.safe_load(shell.run("moorage keystone credentials").stdout)["clouds"].values()
    (shell.home / "clouds.yaml").write_text(json.dumps({"clouds": {"production": cloud}}))


def use_directory(shell, directory):
    """Point the pages at the test's directory, and answer their prompts for passwords."""
    (shell.home / "ca.crt").write_bytes(directory.authority.pem)
    (shell.home / "bind-password").write_text("reader-password")

    shell.replacements = {
        "ldaps://ldap.example.org": f"{directory.tls_url} --password-file bind-password",
        "--os-username alice": "--os-username alice --os-password alice-password",
        "10.20.0.0/16": "127.0.0.0/24",
    }


def follow(shell, page, directory):
    for language, block in fences(page):
        if language == "yaml":
            apply_edit(shell.home, shell.localized(block))

        for command in block_commands(language, block):
            shell.paste(command)
            act_for_bob(shell, directory, after=command)

            if command.startswith("moorage apply --wait"):
                for inspection in AFTER_EACH_APPLY:
                    shell.record(f"moorage {inspection} -o json")


def offboard_directory_user(shell, page, directory):
    """This section needs the directory, which the later guides attach."""
    for block in blocks(page, "A directory user", "shell"):
        shell.paste(block.strip())
        act_for_bob(shell, directory, after=block)


def attach_to_existing_cloud(shell, page, directory):
    """The machine's Keystone stands in for the cloud. Nobody installs the domain's file there."""
    save_clouds(shell)
    shell.paste("export OS_CLIENT_CONFIG_FILE=~/clouds.yaml")
    shell.paste("mv cloud machine")
    shell.paste("moorage init externalkeystone --out cloud")

    [starter] = (shell.home / "cloud").iterdir()
    *_, keystone = yaml.safe_load_all(starter.read_text())
    keystone["spec"]["authURL"] = f"http://127.0.0.1:{shell.port}/v3"
    starter.write_text(yaml.safe_dump(keystone))

    shell.paste("moorage init ldap --name staff --out cloud")
    fill_in_directory(shell.home / "cloud/ldap-staff.yaml", directory.url)

    for heading in EXISTING_CLOUD:
        shell.paste(blocks(page, heading, "shell")[-1].strip())


def test_pages(shells, release, tmp_path):
    guides = release / "docs/guides"
    pages = [release / "README.md", *(guides / f"{name}.md" for name in GUIDES)]
    entries = release / "tests/docs/directory.ldif"
    clients = glance.environment() / "bin"

    def journey(shell):
        shell.paste(f"export PATH=$PATH:{clients}")

        with slapd(shell.home / "directory", entries, "dc=example,dc=org", settings="moduleload memberof\n") as corp:
            use_directory(shell, corp)
            try:
                for page in pages:
                    follow(shell, page, corp)
                offboard_directory_user(shell, guides / "offboard.md", corp)
                attach_to_existing_cloud(shell, guides / "existing-cloud.md", staff)
            finally:
                shell.run("moorage down")

    with slapd(tmp_path / "directory") as staff:
        assert set(compare(shells, journey)) == CORRECTED_RESULTS

    assert [failure for failure in failures(shells[0]) if "-o json" not in failure[0]] == FAILURES_IN_THE_PAGES


def offline_commands(release):
    for readme in sorted(release.glob("examples/*/README.md")):
        name = readme.parent.name
        yield f"moorage lint --strict examples/{name}"
        yield f"moorage render examples/{name} --out rendered/{name}"
        yield from (command for command in commands(readme) if command.startswith("moorage mapping test"))

    for layout in LAYOUTS:
        for name in ("keystone-ldap", "cinder-backends/nfs.yaml"):
            yield f"moorage export examples/{name} --layout {layout} --new-cloud --out exported/{layout}/{name}"

    yield "moorage lint --strict --prune --old examples/keystone-oidc examples/keystone-ldap"
    yield "moorage lint missing.yaml"
    yield "moorage explain KeystoneIdentityBackend.spec.ldap"


def test_offline_commands(shells, release):
    def journey(shell):
        for command in offline_commands(release):
            shell.record(f"{command} -o json")

    assert compare(shells, journey) == []

    succeeded = {result.command.split()[1] for result in shells[0].results if result.exit_code == 0}
    assert succeeded == {"explain", "export", "lint", "mapping", "render"}


def test_released_starters(shells):
    old, new = shells
    old.run("moorage init keystone --out cloud; moorage init sample-directory --out cloud")
    old.run("moorage init keystone --out overrides")  # with another password
    for folder in ("cloud", "overrides"):
        shutil.copytree(old.home / folder, new.home / folder)

    def journey(shell):
        shell.paste("moorage lint --strict -f cloud -f overrides")
        shell.paste("moorage init keystone --out cloud")
        shell.paste("moorage init keystone --out cloud -n openstack")

    assert compare(shells, journey) == []
    assert failures(old) == [("moorage init keystone --out cloud -n openstack", 2)]


@pytest.mark.parametrize(
    ("change", "expected"),
    [("; exit 4", "exit code 0 became 4"), ("| sed s/findings/problems/", ".findings is missing")],
)
def test_injected_change_is_found(shells, change, expected):
    command = "moorage lint examples/keystone-ldap -o json"
    shells[1].exports.append(f'moorage() {{ command moorage "$@" {change}; }}')

    assert compare(shells, lambda shell: shell.record(command)) == [f"{command}: {expected}"]
