"""Install Moorage from a wheel and from a git URL, and run the demos and an audit outside the checkout."""

import os
import re
import shutil
import sys
import tempfile
import zipfile
from pathlib import Path

import pytest
from tests.real.keystone import PASSWORD, keystone
from tests.real.process import Command, running
from tests.real.wheels import build_wheel, run, user_environment
from uv import find_uv_bin

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

ROOT = Path(__file__).parents[2]
ORDINARY_USER = 61_001


@pytest.fixture(scope="module")
def repository(tmp_path_factory):
    """A git repository with the working tree's sources, so that uncommitted changes are tested too."""
    folder = tmp_path_factory.mktemp("repository")
    for name in ("src", "packages", "examples", "tests/fakes", "tools"):
        shutil.copytree(ROOT / name, folder / name, ignore=shutil.ignore_patterns("__pycache__"))
    for name in ("pyproject.toml", "README.md", "LICENSE", ".gitignore"):
        shutil.copy(ROOT / name, folder)
    git = ("git", "-C", folder, "-c", "user.name=test", "-c", "user.email=test@example.org")
    run(*git, "init")
    run(*git, "add", ".")
    run(*git, "commit", "--no-gpg-sign", "--message", "Snapshot")
    return folder


@pytest.fixture(scope="module")
def wheel(repository, tmp_path_factory):
    return build_wheel(repository, tmp_path_factory.mktemp("dist"))


@pytest.fixture(scope="module")
def from_git(repository, tmp_path_factory):
    """A plain `pip install`. It runs in the background while the wheel's demo builds the image."""
    venv = tmp_path_factory.mktemp("from-git")
    run(find_uv_bin(), "venv", "--seed", "--python", sys.executable, venv)
    argv = [str(venv / "bin" / "pip"), "install", "--no-compile", f"git+{repository.as_uri()}"]
    with running(Command("pip", argv, venv)) as pip:
        yield pip, venv


@pytest.fixture(scope="module")
def user(tmp_path_factory):
    """A user's environment: an empty cache, which the two installs share, and no uv or checkout on any path."""
    cache = tmp_path_factory.mktemp("cache")
    yield user_environment() | {"XDG_CACHE_HOME": str(cache), "MOORAGE_CACHE": ""}
    shutil.rmtree(cache, ignore_errors=True)


@pytest.fixture(scope="module")
def conda():
    """conda's Python 3.14 with pipx and uv, in a directory that every user can read."""
    with tempfile.TemporaryDirectory(prefix="moorage-conda-") as name:
        os.chmod(name, 0o755)
        prefix = Path(name, "env")
        run("micromamba", "create", "-qy", "-p", prefix, "--override-channels", "-c", "conda-forge", "python=3.14")
        run(find_uv_bin(), "pip", "install", "--python", prefix / "bin/python", "pipx", "uv")
        yield prefix


@pytest.fixture
def home():
    """An ordinary user's home. pytest's own directories are private."""
    with tempfile.TemporaryDirectory(prefix="moorage-home-") as name:
        yield Path(name)


def test_the_wheel_has_the_examples_and_no_fakes(wheel):
    with zipfile.ZipFile(wheel) as archive:
        names = archive.namelist()
        foreign_import = re.compile(rb"^\s*(?:from|import) (tests|tools|moorage_auth)\b", re.M)
        for name in (name for name in names if name.endswith(".py")):
            # The Cinder image is built with a copy of moorage-auth, which imports itself.
            allowed = {b"moorage_auth"} if name.startswith("moorage/cinder/image/moorage_auth/") else set()
            assert set(foreign_import.findall(archive.read(name))) <= allowed, name

        for name in ("keystone-ldap/directory.ldif", "cinder/40-cinder.yaml", "cinder-backends/rbd.yaml"):
            assert archive.read(f"moorage/demo/examples/{name}") == (ROOT / "examples" / name).read_bytes()
    assert [name for name in names if re.search(r"fake|(^|/)(tests|tools)/", name)] == []


@pytest.mark.acceptance
def test_the_demo_runs_from_a_wheel_with_an_empty_cache(wheel, from_git, user, tmp_path):
    venv = tmp_path / "venv"
    run(find_uv_bin(), "venv", "--python", sys.executable, venv)
    run(find_uv_bin(), "pip", "install", "--python", venv, wheel)
    output = run(venv / "bin" / "moorage", "demo", cwd=tmp_path, env=user)
    guide = (ROOT / "docs/guides/demo.md").read_text()
    expected = re.search(r"```text\n(1\. Build.*?)```", guide, re.S)[1]
    for line in expected.splitlines():
        assert re.search(re.sub(r"\d+", r"\\d+", re.escape(line)), output), output
    assert "KeystoneAPIReady" not in output  # the condition log needs --verbose


@pytest.mark.acceptance
def test_the_demo_runs_from_a_git_url_and_its_commands_work(from_git, user, tmp_path):
    pip, venv = from_git
    assert pip.child.wait() == 0, pip.tail()
    command = Command("demo", [str(venv / "bin" / "moorage"), "demo", "ldap", "--keep", "--verbose"], tmp_path, user)
    with running(command) as demo:
        demo.stop_limit = 120
        demo.wait_until(lambda: "Ctrl-C" in demo.tail(1), limit=600)
        steps, commands = demo.log.read_text().split("another terminal:")
        assert "fry has a token" in steps
        assert "KeystoneAPIReady=True" in steps
        assert "cn=reader" in Path(re.search(r"^see (.*)", steps, re.M)[1]).read_text()
        script = "\n".join(re.findall(r"^  (.*)", commands, re.M))
        assert "planetexpress" in run("bash", "-ec", script, cwd=tmp_path, env=user)
        assert demo.stop() == 0
    assert not Path(re.search(r"KUBECONFIG=(\S+)", commands)[1]).parents[1].exists()


@pytest.mark.soak
@pytest.mark.timeout(1800)
@pytest.mark.parametrize(("name", "outcome"), [("cinder", "Ceph has its image"), ("delegation", "is rejected")])
def test_the_other_demos_run_from_a_git_url(name, outcome, from_git, user, tmp_path):
    pip, venv = from_git
    assert pip.child.wait() == 0, pip.tail()
    assert outcome in run(venv / "bin" / "moorage", "demo", name, cwd=tmp_path, env=user)


@pytest.mark.acceptance
@pytest.mark.parametrize("source", ["wheel", "git"])
def test_the_demo_runs_on_condas_python(source, conda, wheel, repository, tmp_path):
    requirement = wheel if source == "wheel" else f"git+{repository.as_uri()}"
    run(find_uv_bin(), "venv", "--python", conda / "bin/python", tmp_path)
    run(find_uv_bin(), "pip", "install", "--python", tmp_path, requirement)
    assert "fry has a token" in run(tmp_path / "bin/moorage", "demo", cwd=tmp_path, env=user_environment())


@pytest.mark.acceptance
@pytest.mark.parametrize("install", ["pipx install ./*.whl", "uv tool install --python 3.14 git+file://$HOME/moorage"])
def test_an_ordinary_user_installs_and_audits(install, conda, wheel, repository, home, tmp_path):
    shutil.copy(wheel, home)
    shutil.copytree(repository, home / "moorage")
    run("chown", "-R", f"{ORDINARY_USER}:{ORDINARY_USER}", home)

    as_user = ("setpriv", f"--reuid={ORDINARY_USER}", f"--regid={ORDINARY_USER}", "--clear-groups")
    environment = user_environment() | {"HOME": str(home), "PATH": f"{home}/.local/bin:{conda}/bin:/usr/bin:/bin"}
    run(*as_user, "sh", "-c", install, cwd=home, env=environment)

    with keystone(tmp_path) as server:
        environment |= {"OS_AUTH_URL": server.url, "OS_USERNAME": "admin", "OS_PASSWORD": PASSWORD}
        environment |= {"OS_USER_DOMAIN_NAME": "Default", "OS_SYSTEM_SCOPE": "all"}
        output = run(*as_user, "moorage", "keystone", "audit", cwd=home, env=environment)
    assert f"{server.url}: 0 dangerous, 0 broken" in output


@pytest.mark.acceptance
@pytest.mark.parametrize("platform", ["aarch64-manylinux_2_34", "aarch64-apple-darwin"])
def test_the_dependencies_have_wheels_for_arm(platform, wheel, tmp_path):
    (tmp_path / "requirements.in").write_text(str(wheel))
    target = ("--python", sys.executable, "--python-platform", platform)
    resolved = run(find_uv_bin(), "pip", "compile", *target, "--only-binary", ":all:", "requirements.in", cwd=tmp_path)
    assert "cel-expr-python==" in resolved
