"""kolla-ansible's own tasks deliver an export. Every declared value arrives, and the site keeps what it had.

The secrets and names are random, with a fixed seed. Each is exported inline, or through a variable of passwords.yml.
"""

import json
import random
import re
import runpy
from collections import defaultdict
from pathlib import Path

import pytest
import yaml
from tests.export.deployments import write
from tests.export.manifests import ceph_key, cloud, export, ldap, rbd, read_options, secret
from tests.keystone.external import federated
from tests.real.ansible import run_kolla

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(900)]

RELEASES = {21: "2025.2", 22: "2026.1"}
PIECES = [
    "{{",
    "}}",
    "{%",
    "%}",
    "{#",
    "#}",
    "{",
    "$",
    "$x",
    "\\",
    "\\n",
    '"',
    "'",
    "%s",
    " ",
    "#",
    ";",
    "=",
    "é",
    "李",
]
STORAGE = ["quoted", "unsafe", "inline"]
"""How passwords.yml has each secret, in turn."""

INVENTORY = "inventory/group_vars/storage"
KEYRING = f"[client.cinder]\nkey = {ceph_key()}\n"
POOLS = [
    {"name": name, "cluster": "ceph", "user": "cinder", "pool": name, "enabled": True} for name in ("rbd-1", "hdd")
]
OWN_PROVIDER = {"name": "own", "public_name": "Own", "protocol": "openid", "identifier": "https://own.test"}
SITE = {
    INVENTORY: {"cinder_ceph_backends": POOLS},
    "inventory/host_vars/localhost.yml": {"horizon_keystone_multidomain": True},
    "inventory/group_vars/control/sign-on/providers": {
        "other_identity_providers": [OWN_PROVIDER | {"metadata_folder": "{{ node_config }}/own"}]
    },
    "own/own.test.provider": '{"issuer": "https://own.test"}',
    "config/keystone/domains/keystone.own.conf": "[identity]\ndriver = ldap\n[ldap]\nsuffix = dc=own\n",
    "config/horizon/_9999-custom-settings.py": 'WEBSSO_CHOICES = [("own_openid", "Own")]\n',
    "config/cinder.conf": "[DEFAULT]\nenabled_backends = rbd-1,hdd\n",
    "config/cinder/ceph.conf": "[global]\nmon_host = 192.0.2.1\n",
    "config/cinder/cinder-volume/ceph.client.cinder.keyring": KEYRING,
    "config/cinder/cinder-backup/ceph.client.cinder.keyring": KEYRING,
    "config/cinder/cinder-backup/ceph.client.cinder-backup.keyring": KEYRING,
}


def awkward_texts(count, seed):
    chance = random.Random(seed)
    return ["a{#b#}c", *(f"{number}{''.join(chance.choices(PIECES, k=4))}z" for number in range(1, count))]


def directory(number, text):
    backend, bind = ldap(password=text, domain={"name": f"d{number}"}, extraOptions={"user_enabled_default": text})
    backend["metadata"]["name"] = bind["metadata"]["name"] = f"d{number}"
    backend["spec"]["ldap"]["bindCredentialsSecretRef"]["name"] = f"d{number}"
    return [backend, bind]


def provider(number, text):
    name = f"p{number}"
    issuer = f"https://{name}.test"
    endpoints = dict.fromkeys(("authorizationEndpoint", "tokenEndpoint", "jwksURI"), f"{issuer}/endpoint")
    backend = federated.oidc(name, "OIDC-sub", issuer=issuer, endpoints=endpoints, clientSecretRef={"name": name})
    backend["spec"]["oidc"]["valueDelimiter"] = ";"
    backend["spec"]["mappings"][0]["remote"].append({"type": "OIDC-groups", "anyOneOf": [group_name(text)]})
    return [backend, secret(name, clientSecret=text)]


def group_name(text):
    """The export refuses a name that kolla-ansible's Apache could not pass on."""
    return re.sub("[;é李]", "_", text)


def passwords(texts):
    lines = []
    for number, text in enumerate(texts):
        storage = STORAGE[number % len(STORAGE)]
        if storage != "inline":
            lines.append(f"secret_{number}: {'!unsafe ' if storage == 'unsafe' else ''}{json.dumps(text)}\n")
    return "".join(lines)


def follow(steps, folder):
    """Make the edits of the site's own files that the export asks for."""
    for step in steps:
        if found := re.match(r"End (\S+) with the line `(.*?)`", step):
            file = folder / found[1]
            file.write_text(f"{file.read_text()}{found[2]}\n")
        elif found := re.match(r"Put this entry into (\S+): (\w+): `(.*)`", step):
            variables = yaml.safe_load((folder / found[1]).read_text())
            write(folder, {found[1]: variables | {found[2]: variables[found[2]] + yaml.safe_load(found[3])}})
        elif found := re.match(r"Add `(\S+)` to enabled_backends at ([^:]+):", step):
            file = folder / found[2]
            file.write_text(re.sub(r"enabled_backends = .*", rf"\g<0>,{found[1]}", file.read_text()))


@pytest.fixture(scope="module", params=RELEASES)
def sample(request):
    release = request.param
    return release, awkward_texts(18, seed=release)


@pytest.fixture
def texts(sample):
    return sample[1]


@pytest.fixture(scope="module")
def host(sample, tmp_path_factory):
    release, texts = sample
    folder = tmp_path_factory.mktemp("kolla")
    variables = {"openstack_release": RELEASES[release], "enable_cinder": True, "cinder_backend_ceph": True}
    write(folder / "out", SITE | {"globals.yml": variables, "passwords.yml": passwords(texts)})

    documents = [cloud(deployedBy="kolla-ansible")]
    documents += rbd("ssd", pool="ssd", spec={"extraOptions": {"goodness_function": "".join(texts)}})
    for number, text in enumerate(texts):
        documents += [*directory(number, text), *provider(number, text)]

    result = export(folder, documents, "kolla-native")
    assert result.process.returncode == 0, result.process.stdout + result.process.stderr
    follow(result.report["steps"], folder)

    return run_kolla(
        folder / "run", folder / "out", dict.fromkeys(("keystone", "horizon", "cinder"), "config"), release
    )


def option(file: Path, section, name):
    return read_options(file.parents[1], file.read_bytes(), section, name)[name]


def test_directories_get_their_values(host, texts):
    files = [host / f"keystone/domains/keystone.d{number}.conf" for number in range(len(texts))]

    assert [option(file, "ldap", "password") for file in files] == texts
    assert [option(file, "ldap", "user_enabled_default") for file in files] == texts
    assert option(host / "keystone/domains/keystone.own.conf", "ldap", "suffix") == "dc=own"


def test_providers_get_their_values(host, texts):
    def read(name):
        (file,) = (host / "keystone-httpd").rglob(name)
        return json.loads(file.read_text())

    for number, text in enumerate(texts):
        assert read(f"p{number}.test.client")["client_secret"] == text
        assert read(f"p{number}.test.provider")["issuer"] == f"https://p{number}.test"
        assert {"type": "OIDC-groups", "any_one_of": [group_name(text)]} in read(f"p{number}-*.json")[0]["remote"]

    assert read("own.test.provider") == {"issuer": "https://own.test"}
    assert "/identity_providers/own/" in (host / "keystone-httpd/httpd-keystone.conf").read_text()


def test_horizon_offers_every_provider(host, texts):
    settings = {"_": str, "CACHES": defaultdict(dict), "HORIZON_CONFIG": {}}
    for file in sorted(host.glob("horizon/_999*.py")):
        settings = runpy.run_path(str(file), settings)

    offered = {settings["WEBSSO_IDP_MAPPING"][choice][0] for choice, _ in settings["WEBSSO_CHOICES"]}
    assert offered == {"own", *(f"p{number}" for number in range(len(texts)))}


def test_new_volume_backend_is_enabled(host, texts):
    conf = host / "cinder-volume/cinder.conf"

    assert option(conf, "DEFAULT", "enabled_backends") == "rbd-1,hdd,ssd"
    assert option(conf, "ssd", "goodness_function") == "".join(texts)


def test_volume_backends_of_the_inventory_remain(host):
    names = ["rbd-1", "hdd", "ssd"]

    assert [option(host / "cinder-volume/cinder.conf", name, "rbd_pool") for name in names] == names
