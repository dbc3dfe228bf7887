"""Run the real `openstack` command with the settings of `moorage keystone credentials --backend`."""

import asyncio
import os

from tests.e2e.sign_on.cloud import run_with_link
from tests.real import glance

from moorage.app.keystone.credentials import Credentials, clouds_yaml, openrc

WITH_CLOUDS_YAML = "export OS_CLIENT_CONFIG_FILE=acme.yaml OS_CLOUD=acme"
WITH_OPENRC = ". ./admin.rc; . ./acme.rc"
PRINT_TOKEN = "openstack token issue -f value -c id"


def run_as_user(folder, entry, script, approve):
    """Return a script's output. It runs beside the administrator's clouds.yaml, and may start one device login."""
    admin = Credentials("admin", "wrong", "RegionOne", {"identity": entry.auth["auth_url"]}).entry
    (folder / "clouds.yaml").write_text(clouds_yaml(admin))
    (folder / "admin.rc").write_text(openrc(admin))
    (folder / "acme.yaml").write_text(clouds_yaml(entry))
    (folder / "acme.rc").write_text(openrc(entry))

    def open_link(link):
        asyncio.run(approve(link))

    variables = {"PATH": f"{glance.environment() / 'bin'}:{os.defpath}", "HOME": str(folder)}
    done = run_with_link(["sh", "-ec", script], open_link, cwd=folder, env=variables)
    assert done.returncode == 0, done.stderr
    return done.stdout.strip()
