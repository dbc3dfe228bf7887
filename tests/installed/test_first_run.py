"""A new user reads the first pages in order: from a wheel, without root, with no image and with clouds of their own."""

import re
import sys
from itertools import pairwise

import pytest
from tests.docs.commands import FIRST_PAGES, fences, missing_lines
from tests.docs.newcomer import apply_edit
from tests.docs.reader import fill_in_directory
from tests.real.directory import slapd
from tests.real.ordinary_user import ordinary_user
from tests.real.ports import free_port
from tests.real.wheels import run
from uv import find_uv_bin

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(1800)]

OWN_FILES = {
    ".config/openstack/clouds.yaml": "clouds: {production: {auth: {auth_url: http://127.0.0.1:1/v3, password: mine}}}",
    "clouds.yaml": "clouds: {staging: {auth: {auth_url: http://127.0.0.1:1/v3, password: mine}}}",
    ".kube/config": """current-context: mine
contexts: [{name: mine, context: {cluster: mine, user: mine}}]
clusters: [{name: mine, cluster: {server: https://127.0.0.1:1}}]
users: [{name: mine, user: {token: mine}}]""",
}
SHOWS_A_FAULT = re.compile("DANGEROUS|cannot log in|error:|ChangeHeldBack")


@pytest.fixture
def user(wheels):
    with ordinary_user() as user:
        # One environment for each command, as pipx has it.
        for name, requirement in {"moorage": wheels["moorage"], "openstack": "python-openstackclient"}.items():
            venv = user.folder / name
            run(find_uv_bin(), "venv", "--python", sys.executable, venv)
            run(find_uv_bin(), "pip", "install", "--compile-bytecode", "--python", venv, requirement)
            user.run(f"mkdir -p .local/bin; ln -s {venv}/bin/{name} .local/bin/")
        user.run("export PATH=~/.local/bin:$PATH")

        for name, text in OWN_FILES.items():
            user.run(f"printf %s '{text}' | install -D -m 600 /dev/stdin {name}")

        yield user
        user.run("moorage down")


def read(user, page, port):
    """Run a page's blocks, check the output that it shows, and yield each block with its real output."""
    for (language, block), (following, text) in pairwise([*fences(page), ("", "")]):
        script = block.replace("5000", str(port))
        if language == "yaml":
            apply_edit(user.home, script)
        if language != "bash":
            continue

        shown = text if following == "text" else ""
        output = user.run(script, status=1 if SHOWS_A_FAULT.search(shown) else 0)

        assert missing_lines(shown.replace("127.0.0.1:5000", f"127.0.0.1:{port}"), output) == [], f"{page}\n{output}"
        yield block, output


def test_first_pages_follow_on(user, tmp_path):
    *first_pages, attach = FIRST_PAGES
    port = free_port()
    applies = [output for page in first_pages for block, output in read(user, page, port) if "moorage apply" in block]

    assert all("secret/keystone-admin unchanged" in output for output in applies[1:])
    assert user.run("openstack domain list -f value -c Name").split() == ["Default"]
    assert "export KUBECONFIG=" in user.run("env -u KUBECONFIG moorage status", status=3)

    with slapd(tmp_path) as own:
        outputs = {}
        for block, output in read(user, attach, port):
            outputs[block.strip()] = output
            if "moorage init" in block:
                fill_in_directory(user.home / "cloud/ldap-corp.yaml", own.url)

    assert "professor" in outputs["openstack user list --domain corp -f value -c Name"]
    assert "professor" not in user.run("openstack user list --domain corp")
    assert {name: (user.home / name).read_text() for name in OWN_FILES} == OWN_FILES
    assert "background task failed" not in (user.home / ".local/share/moorage/up.log").read_text()
