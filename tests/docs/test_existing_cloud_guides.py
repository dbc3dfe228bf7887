"""Run the commands of the guides for a cloud that another tool deploys."""

import asyncio
import json
import ssl

import pytest
import yaml
from tests.docs.commands import blocks
from tests.docs.newcomer import SUBJECT
from tests.e2e.federation.browser import Browser
from tests.e2e.federation.federated_keystone import REDIRECT
from tests.real.cloud_in_use import CLIENT_ID, cloud_in_use
from tests.real.existing_cloud import CLOUD, existing_cloud
from tests.real.providers.oidc_provider import SECRET, oidc_provider

from moorage.app.state.file import read_state
from moorage.keystone.types.backend import ADOPT

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(1200)]

AUDIT = "docs/guides/audit.md"
AUTOMATION = "docs/guides/existing-cloud-automation.md"
FEDERATION = "docs/guides/existing-federation.md"


def use_cloud(reader, cloud):
    entry = yaml.safe_load(cloud.clouds_yaml.read_text())["clouds"][CLOUD]
    (reader.home / "clouds.yaml").write_text(yaml.safe_dump({"clouds": {"production": entry}}))
    reader.addresses |= {"etc-keystone": str(cloud.etc), "/etc/keystone": str(cloud.etc)}
    reader.addresses["/etc/apache2"] = str(cloud.apache)
    reader.answers["--state cloud.state --out files"] = "--yes --allow-private-networks 127.0.0.0/24"


def test_audit_adoption_export_and_operator(reader, tmp_path):
    with cloud_in_use(tmp_path / "in-use", kolla=True) as in_use:
        cloud = in_use.cloud
        before = in_use.user_ids()
        use_cloud(reader, cloud)
        [client] = cloud.apache.glob("metadata/*.client")
        client.write_text(json.dumps({"client_id": CLIENT_ID}))

        reader.answers["keystone audit"] = "--fail-on never"
        reader.try_out(AUDIT, "Run it", "Check advisories and files", "Check for forged headers")
        reader.do(AUDIT, "1. Write the files", "2. Fill in the placeholders")

        reader.edit("cloud/keystone.secrets.yaml", {"stringData": {"password": cloud.password}})
        reader.edit("cloud/acme.secrets.yaml", {"stringData": {"clientSecret": SECRET}})
        reader.edit("cloud/acme.yaml", {"metadata": {"annotations": {ADOPT: "true"}}})
        [preview_and_apply] = blocks(AUDIT, "4. Preview and apply", "shell")
        plan, apply = preview_and_apply.splitlines()
        reader.run(plan, status=4)
        reader.run(f"{apply} --yes")
        reader.do("docs/guides/choose.md", "One command, for a cloud that you have")

        reader.addresses["alice -f cloud --os-cloud production --project demo"] = "u0 -f cloud --os-cloud production"
        reader.do("docs/guides/cannot-log-in.md", "On an existing cloud")

        reader.addresses["--current /etc/openstack_deploy"] = "--current deploy"
        methods = "password,token,openid,application_credential"
        reader.run(f"mkdir deploy && echo 'keystone_auth_methods: {methods}' > deploy/user_variables.yml")
        reader.do("docs/guides/export.md", "2. Export", "3. Resolve conflicts")

        [acme] = [item for item in read_state(reader.home / "cloud.state").backends if item["spec"]["type"] == "OIDC"]
        reader.addresses |= {
            "10.20.0.0/16": "127.0.0.1/32",
            "ExternalKeystone cloud": "ExternalKeystone keystone",
            "openstack/cloud": "openstack/keystone",
            "cloud-domains": "keystone-domains",
            "KeystoneIdentityBackend corp": "KeystoneIdentityBackend acme",
            "keystoneidentitybackend/corp": "keystoneidentitybackend/acme",
            "=UID": f"={acme['metadata']['uid']}",
        }
        start, save_file, preview = blocks(AUTOMATION, "Run an operator", "shell")
        reader.run(start)
        reader.do(AUTOMATION, "Replace a lost installation")
        reader.run("moorage wait -f cloud")
        reader.run(save_file)
        reader.run(preview)

        assert (reader.home / "keystone.corp.conf").read_text() == (
            reader.home / "files/domains/keystone.corp.conf"
        ).read_text()
        assert in_use.user_ids() == before


def test_single_sign_on_is_added_stopped_and_detached(reader, directory, tmp_path):
    authority = directory.authority

    def sign_in(link):
        browser = Browser(ssl.create_default_context(cadata=authority.pem.decode()))
        return asyncio.run(provider.sign_in(browser, link, SUBJECT)).body

    with (
        existing_cloud(tmp_path / "cloud", authority=authority) as cloud,
        oidc_provider(tmp_path / "provider", authority, cloud.origin + cloud.prefix + REDIRECT) as provider,
    ):
        use_cloud(reader, cloud)
        provider.people.put(SUBJECT, {"preferred_username": "dana", "groups": ["eng"]})
        (reader.home / "client-secret").write_text(SECRET)
        reader.addresses["https://idp.example.org/realms/acme"] = provider.issuer
        reader.answers["init oidc"] = "--client-secret-file client-secret --ca-file ca.crt"
        reader.browsers["explain-login"] = sign_in

        reader.run("openstack --os-cloud production project create demo")
        reader.run(blocks("docs/guides/existing-cloud.md", "1. Declare the cloud", "shell")[0])
        reader.edit("cloud/keystone.secrets.yaml", {"stringData": {"password": cloud.password}})
        reader.do(FEDERATION, "1. Write the backend")

        apply, install = blocks(FEDERATION, "2. Install the files", "shell")
        assert "WaitingForWebServer" in reader.run(apply, status=1)
        reader.run(install)
        (cloud.includes / "moorage.conf").write_text(blocks(FEDERATION, "2. Install the files", "apache")[0])
        generated = (reader.home / "files/federation/keystone.conf").read_text()
        (cloud.settings / "moorage.conf").write_text(generated)
        (cloud.settings / "own.conf").write_text(blocks(FEDERATION, "3. Configure Keystone", "ini")[0])
        cloud.restart()

        reader.do(FEDERATION, "3. Configure Keystone")
        assert "No step fails for dana" in reader.try_out(FEDERATION, "4. Log in")

        reader.do(FEDERATION, "Stop logins in an emergency", "Detach a provider")
        assert not cloud.admin("GET", "/OS-FEDERATION/identity_providers/acme")["identity_provider"]["enabled"]
