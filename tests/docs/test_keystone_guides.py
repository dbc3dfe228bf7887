"""Run the commands of the guides that continue from the manual's first section, on a Keystone that Moorage deploys."""

import json
import shutil
from dataclasses import replace

import pytest
import yaml
from ldap3 import MODIFY_ADD, MODIFY_DELETE
from tests.docs.commands import blocks
from tests.docs.newcomer import SUBJECT
from tests.real import corporate
from tests.real.ports import free_port
from tests.real.process import poll
from tests.real.samba import samba

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(2400)]

EVERYDAY = "docs/guides/everyday-commands.md"
FAILED_LOGINS = "docs/guides/cannot-log-in.md"
KEYSTONE = "docs/guides/keystone-maintenance.md"
LDAP = "docs/guides/ldap-maintenance.md"
OIDC = "docs/guides/oidc-maintenance.md"
BIND_DN = "cn=reader,dc=example,dc=org"


def deploy_keystone(reader):
    if "keystone=5000" not in reader.addresses:
        port = free_port()
        reader.addresses |= {"keystone=5000": f"keystone={port}", "127.0.0.1:5000": f"127.0.0.1:{port}"}

    reader.run("moorage init keystone --out ~/cloud")
    reader.do("docs/guides/choose.md", "One machine")
    reader.run("export KUBECONFIG=~/.local/share/moorage/kubeconfig")
    reader.do("docs/guides/keystone.md", "3. Use it", language="bash")


def attach_directory(reader):
    deploy_keystone(reader)
    list(reader.follow("docs/guides/ldap.md"))


def log_in_as_alice(reader):
    reader.run(blocks("docs/guides/ldap.md", "4. Log in")[-1], shown="research")


def set_password(reader, file, secret, password):
    path = reader.home / "cloud" / file
    documents = list(yaml.safe_load_all(path.read_text()))
    [found] = [item for item in documents if (item["kind"], item["metadata"]["name"]) == ("Secret", secret)]
    found["stringData"]["password"] = password
    path.write_text(yaml.safe_dump_all(documents))


@pytest.mark.usefixtures("public_url")
def test_everyday_work_on_a_directory(reader, directory):
    attach_directory(reader)
    reader.addresses |= {"dc=planetexpress,dc=com": "dc=example,dc=org", "planetexpress": "corp"}

    shutil.copytree(reader.home / "cloud", reader.home / "cloud.before")
    (reader.home / "new-password").write_text("new")
    reader.run("echo old | moorage secret create cinder-db -n openstack --from-file password=-")
    reader.do(EVERYDAY, "Write a manifest", "Name a resource", "Read objects", "Check manifests", "Change things")
    reader.do(EVERYDAY, "Pause a resource")
    reader.run("moorage wait -f ~/cloud")
    log_in_as_alice(reader)

    with directory.connection() as connection:
        entry = {"cn": "zoidberg", "sn": "Example", "userPassword": "zoidberg"}
        assert connection.add("uid=zoidberg,ou=people,dc=example,dc=org", "inetOrgPerson", entry)
    reader.answers["--os-username zoidberg"] = "--os-password zoidberg"
    reader.run("export OS_CLOUD=")
    reader.do(FAILED_LOGINS, "LDAP logins", "Everybody is locked out")
    reader.run("export OS_CLOUD=moorage")

    with directory.connection() as connection:
        assert connection.modify(BIND_DN, {"userPassword": [(MODIFY_ADD, ["second-password"])]})
        set_password(reader, "ldap-corp.yaml", "corp-bind", "second-password")
        reader.do(LDAP, "Rotate the bind password")
        assert connection.modify(BIND_DN, {"userPassword": [(MODIFY_DELETE, ["reader-password"])]})

    reader.addresses["create corp-ca"] = "create second-ca"  # `init` has written corp-ca
    reader.do(LDAP, "TLS")

    reader.addresses["127.0.0.1:8080"] = f"127.0.0.1:{free_port()}"
    reader.do("docs/guides/one-machine.md", "Publish a Service")
    reader.do("docs/guides/operations.md", "With your own scrape configuration", "3. Respond to an alert", "Health")
    assert "moorage_" in reader.run("curl -fsS http://127.0.0.1:8080/metrics")
    log_in_as_alice(reader)

    user_id = reader.run("openstack user show alice --domain corp -f value -c id")
    reader.edit("cloud/ldap-corp.yaml", {"spec": {"ldap": {"users": {"idAttribute": "entryUUID"}}}})
    reader.run("moorage apply --wait -f ~/cloud", shown="error: a change is held back")
    reader.do("docs/guides/not-ready.md", "Why a change is held back")
    reader.run("moorage wait -f ~/cloud")
    assert reader.run("openstack user show alice --domain corp -f value -c id") != user_id


def test_maintenance_of_keystone(reader):
    deploy_keystone(reader)
    reader.run("openstack ec2 credentials create")

    reader.do(KEYSTONE, "Upgrade")

    stored = json.loads(reader.run("moorage get secret keystone-credential-keys -n openstack -o json 2>/dev/null"))
    reader.run("mkdir keys")
    for name in stored["data"]:
        reader.run(f"moorage get secret keystone-credential-keys -n openstack --key {name} | tr -d '\\n' > keys/{name}")
    reader.run("moorage delete secret keystone-credential-keys -n openstack")
    poll(lambda: "CredentialKeysLost" in reader.run("moorage status || true"), what="the loss is reported", limit=120)
    reader.do(KEYSTONE, "Restore keys")

    set_password(reader, "keystone.yaml", "keystone-admin", "another-long-password")
    reader.do(KEYSTONE, "The administrator's password")

    reader.run("rm before-upgrade.tar.gz")
    reader.do("docs/guides/upgrade.md", "One machine")
    reader.run("moorage down")
    reader.do("docs/guides/upgrade.md", "Go back")
    reader.do("docs/guides/one-machine.md", "Publish a Service")

    reader.do(KEYSTONE, "Rotate keys")
    assert reader.run("openstack ec2 credentials list -f value -c Secret").strip()

    reader.do("docs/guides/one-machine.md", "Uninstall")


def test_maintenance_of_single_sign_on(reader, provider):
    attach_directory(reader)
    list(reader.follow("docs/guides/oidc.md"))
    approve = reader.browsers["--os-cloud acme"]
    reader.addresses |= {"--project demo": "--project research", '"demo"': '"research"'}

    # The second block continues in the shell of the first.
    reader.browsers["acme.rc"] = approve
    load_settings, keep_token = blocks(OIDC, "Command line", "shell")
    reader.answers["--out acme.rc"] = "--ca-file ca.crt"
    reader.run(load_settings)
    users_shell = replace(reader, exports=[line for line in reader.exports if "OS_CLOUD" not in line])
    users_shell.run(f". ./acme.rc\n{keep_token}\nopenstack project list --my-projects", shown="research")

    reader.do(OIDC, "Change", "Rotate the client secret")
    reader.run("openstack role add --user dana --user-domain acme --project research --project-domain corp member")
    reader.do(OIDC, "Take a role away")
    reader.do("docs/guides/horizon.md", "1. Trust Horizon's address", "2. Export the settings")

    def save_page(link):
        page = approve(link)
        (reader.home / "bob.claims").write_text(page)
        return page

    reader.browsers = {"--backend acme": save_page}
    reader.run("moorage keystone explain-login --backend acme")
    reader.do(FAILED_LOGINS, "If the user replies later", "Test a command-line login")

    provider.people.put(SUBJECT, {"preferred_username": "bob"})
    reader.do(FAILED_LOGINS, "Single sign-on")

    reader.do("docs/guides/offboard.md", "A single sign-on user")


def test_import_of_a_domain_and_a_mapping(reader, directory):
    page = "docs/guides/import-keystone.md"
    deploy_keystone(reader)
    reader.addresses["/etc/keystone"] = str(reader.home / "etc")

    options = {
        "url": directory.url,
        "user": BIND_DN,
        "password": "reader-password",
        "suffix": "dc=example,dc=org",
        "user_tree_dn": "ou=people,dc=example,dc=org",
        "user_id_attribute": "uid",
        "user_name_attribute": "uid",
    }
    (reader.home / "etc/domains").mkdir(parents=True)
    lines = "".join(f"{name} = {value}\n" for name, value in options.items())
    (reader.home / "etc/domains/keystone.corp.conf").write_text(f"[identity]\ndriver = ldap\n[ldap]\n{lines}")
    reader.run("openstack domain create corp")

    reader.do(page, "Import an LDAP domain", "Import all domains")
    reader.run("openstack user list --domain corp", shown="alice")

    claims = [{"type": f"OIDC-{claim}"} for claim in ("sub", "preferred_username", "groups")]
    local = [{"user": {"id": "{0}", "name": "{1}"}}, {"groups": "{2}", "domain": {"name": "acme"}}]
    (reader.home / "rules.json").write_text(json.dumps([{"remote": claims, "local": local}]))
    reader.run("openstack mapping create acme --rules rules.json")

    reader.addresses["https://idp.example.org/realms/acme"] = f"https://127.0.0.1:{free_port()}"
    for block in reader.follow(page, "shell", "Import a mapping"):
        if "keystone import" in block:
            reader.edit("acme/acme.secrets.yaml", {"stringData": {"clientSecret": "a-client-secret"}})


def test_active_directory(reader, tmp_path):
    page = "docs/guides/active-directory.md"
    deploy_keystone(reader)
    reader.run("openstack project create demo")

    with samba(tmp_path / "samba") as server:
        (reader.home / "ca.crt").write_bytes(server.authority.pem)
        (reader.home / "bind-password").write_text(corporate.PASSWORD)
        reader.answers = {"init ldap": "--password-file bind-password"}
        reader.addresses |= {
            "ldaps://dc1.corp.example.org": server.tls_url,
            "https://cloud.example.org/identity": f"http://{reader.addresses['127.0.0.1:5000']}",
            "--os-username alice": f"--os-username nested --os-password {corporate.PASSWORD}",
        }

        assert "Found Active Directory" in reader.try_out(page, "1. Write the backend")
        reader.do(page, "2. Apply it and wait")
        reader.run("export OS_CLOUD= OS_CLIENT_CONFIG_FILE=/dev/null")
        reader.do(page, "3. Log in")
