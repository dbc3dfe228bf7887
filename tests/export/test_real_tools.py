"""Exports, rendered by the real deployment tools for a cloud that is in use.

OpenStack-Helm and OpenStack-Ansible are in no package index. Their tests need checkouts: OPENSTACK_HELM lists those of
the charts, separated by colons, and OPENSTACK_ANSIBLE_ROLES is a folder with os_keystone.
"""

import json
import os
import shutil
import subprocess
from pathlib import Path

import pytest
import yaml
from tests.export.deployments import export_into, install_in_kolla, merge, write
from tests.export.manifests import (
    BIND_PASSWORD,
    TEMPLATE_TEXT,
    ceph_key,
    cloud,
    export,
    helm_mounts,
    ldap,
    nfs,
    oidc,
    rbd,
    read_options,
    saml,
    secret_files,
)
from tests.real.ansible import run_kolla, run_tasks
from tests.real.kubernetes import BIN

from moorage.app.export.identity_parts import INCLUDE

pytestmark = [pytest.mark.acceptance, pytest.mark.timeout(900)]
HELM = BIN.parents[1] / "helm-3.19.0" / "bin" / "helm"
CHECKOUTS = [path for path in os.environ.get("OPENSTACK_HELM", "").split(":") if path]
ROLES = os.environ.get("OPENSTACK_ANSIBLE_ROLES")
SECOND_CLUSTER = rbd(clusterName="second", user="fast", spec={"extraOptions": {"goodness_function": TEMPLATE_TEXT}})
VOLUME_ROLES = {"cinder": "config", "nova-cell": "external_ceph"}
LIBVIRT_SECRET = "nova-libvirt/secrets/cinder_rbd_secret_uuid.base64"
OWN_POD = {"volumes": [{"name": "own", "emptyDir": {}}], "volumeMounts": [{"name": "own", "mountPath": "/own"}]}
OWN_VALUES = {
    "conf": {"cinder": {"DEFAULT": {"enabled_backends": "rbd1"}}},
    "extraObjects": [{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "own"}}],
    "pod": {"mounts": {pod: {pod: OWN_POD} for pod in ("cinder_volume", "cinder_backup", "keystone_api")}},
}


def option(file, section, name):
    return read_options(file.parent, file.read_bytes(), section, name)[name]


@pytest.mark.parametrize("arguments", [(), ("--current", "current")], ids=["steps", "current"])
def test_kolla_first_ceph_backend(tmp_path, arguments):
    write(tmp_path / "current", {"globals.yml": {"enable_cinder": True, "enable_cinder_backend_lvm": True}})
    install_in_kolla(export(tmp_path, SECOND_CLUSTER, "kolla-ansible", *arguments), tmp_path / "current")
    node = run_kolla(tmp_path / "run", tmp_path / "current", VOLUME_ROLES)

    conf = node / "cinder-volume/cinder.conf"
    assert option(conf, "DEFAULT", "enabled_backends") == "lvm-1,fast"
    assert option(conf, "fast", "goodness_function") == TEMPLATE_TEXT
    assert option(conf, "fast", "rbd_secret_uuid") == "cinder_rbd_secret_uuid"
    assert (node / LIBVIRT_SECRET).read_text().strip() == ceph_key()
    assert ceph_key() in (node / "cinder-backup/ceph/second.client.fast.keyring").read_text()


def test_kolla_keeps_its_backends(tmp_path):
    keyring = f"[client.cinder]\nkey = {ceph_key(b'o')}\n"
    current = {
        "globals.yml": {"enable_cinder": True, "enable_cinder_backend_lvm": True, "cinder_backend_ceph": "yes"},
        "config/cinder/ceph.conf": "[global]\nmon_host = 192.0.2.9\n",
        "config/cinder/cinder-volume/ceph.client.cinder.keyring": keyring,
        "config/cinder/cinder-backup/ceph.client.cinder.keyring": keyring,
        "config/cinder/cinder-backup/ceph.client.cinder-backup.keyring": keyring,
        "config/nova/ceph.client.cinder.keyring": keyring,
    }
    install_in_kolla(export_into(tmp_path, [*SECOND_CLUSTER, *nfs()], "kolla-ansible", current), tmp_path / "current")
    node = run_kolla(tmp_path / "run", tmp_path / "current", VOLUME_ROLES)

    conf = node / "cinder-volume/cinder.conf"
    assert option(conf, "DEFAULT", "enabled_backends") == "lvm-1,rbd-1,fast,filer"
    assert option(conf, "rbd-1", "rbd_secret_uuid") == "cinder_rbd_secret_uuid"
    assert option(conf, "fast", "rbd_secret_uuid") == ""
    assert option(conf, "filer", "nas_host") == "nfs.example.org"
    assert (node / LIBVIRT_SECRET).read_text().strip() == ceph_key(b"o")


def test_kolla_keeps_its_provider_and_domain(tmp_path):
    write(tmp_path, {"metadata/own.provider": "{}", "mapping.json": "[]"})
    provider = {"name": "own", "protocol": "openid", "identifier": "own", "metadata_folder": f"{tmp_path}/metadata"}
    current = {
        "globals.yml": {
            "keystone_identity_providers": [provider],
            "keystone_identity_mappings": [{"name": "own", "file": f"{tmp_path}/mapping.json"}],
        },
        "config/keystone/domains/keystone.own.conf": "[ldap]\nsuffix = dc=own\n",
    }
    methods = ["password", "token", "openid", "application_credential"]
    result = export_into(tmp_path, [cloud(authMethods=methods), *ldap(), *saml()], "kolla-ansible", current)
    install_in_kolla(result, tmp_path / "current")
    node = run_kolla(tmp_path / "run", tmp_path / "current", {"keystone": "config"})

    site = (node / "keystone-httpd/httpd-keystone.conf").read_text()
    assert site.index("/identity_providers/own/") < site.index(INCLUDE) < site.index("</VirtualHost>")
    assert option(node / "keystone/keystone.conf", "auth", "methods").split(",") == [*methods, "mapped"]
    assert option(node / "keystone/domains/keystone.own.conf", "ldap", "suffix") == "dc=own"
    assert option(node / "keystone/domains/keystone.planetexpress.conf", "ldap", "password") == BIND_PASSWORD


def helm_template(folder, chart):
    """Follow the steps for the chart in `folder`, and return its objects and the applied Secrets by kind and name."""
    documents = [cloud(), *ldap(), *SECOND_CLUSTER, *nfs()]
    result = export_into(folder, documents, "openstack-helm", {"own.yaml": OWN_VALUES})
    secrets, lists = helm_mounts(result, chart)
    write(folder, {"own.yaml": merge(OWN_VALUES, {"pod": lists})})

    argv = [HELM, "template", f"./{chart}", "--values=own.yaml", f"--values=out/secrets/{chart}-values.yaml"]
    environment = {"HOME": str(folder), "KUBECONFIG": str(folder / "no-cluster")}
    rendered = subprocess.run(argv, cwd=folder, env=environment, capture_output=True, text=True, check=False)
    assert rendered.returncode == 0, rendered.stderr
    objects = filter(None, [*yaml.safe_load_all(rendered.stdout), *secrets])
    return {(obj["kind"], obj["metadata"]["name"]): obj for obj in objects}


def test_helm_keeps_the_release_values(tmp_path):
    template = "kind: Values\nmetadata: {name: all}\nvalues: {{ toJson .Values }}\n"
    chart = {"apiVersion": "v2", "name": "cinder", "version": "1.0.0"}
    write(tmp_path / "cinder", {"Chart.yaml": chart, "templates/values.yaml": template})
    values = helm_template(tmp_path, "cinder")["Values", "all"]["values"]

    exported = yaml.safe_load((tmp_path / "out/secrets/cinder-values.yaml").read_text())
    assert values == merge(yaml.safe_load((tmp_path / "own.yaml").read_text()), exported)
    assert values["extraObjects"] == OWN_VALUES["extraObjects"]


@pytest.mark.parametrize("checkout", CHECKOUTS)
def test_openstack_helm_charts(tmp_path, checkout):
    objects = {}
    for chart in ("keystone", "cinder"):
        shutil.copytree(Path(checkout, chart), tmp_path / chart)
        shutil.copytree(Path(checkout, "helm-toolkit"), tmp_path / chart / "charts/helm-toolkit")
        objects |= helm_template(tmp_path, chart)

    conf = secret_files({"data": {"conf": objects["Secret", "cinder-etc"]["data"]["cinder.conf"]}})["conf"]
    assert read_options(tmp_path, conf, "fast", "goodness_function") == {"goodness_function": TEMPLATE_TEXT}
    for name, path in {
        "keystone-api": "/etc/keystone/domains/keystone.planetexpress.conf",
        "cinder-volume": "/etc/ceph/second.client.fast.keyring",
        "cinder-backup": "/etc/ceph/second.client.fast.keyring",
    }.items():
        workload = objects.get(("Deployment", name)) or objects["StatefulSet", name]
        pod = workload["spec"]["template"]["spec"]
        mounts = {mount["mountPath"]: mount for mount in pod["containers"][0]["volumeMounts"]}
        [volume] = (volume for volume in pod["volumes"] if volume["name"] == mounts[path]["name"])
        assert mounts[path]["subPath"] in objects["Secret", volume["secret"]["secretName"]]["data"]
        assert "/own" in mounts


def test_ansible_reads_the_variables(tmp_path):
    out = export(tmp_path, [cloud(), *ldap(), *SECOND_CLUSTER], "openstack-ansible").out
    write(tmp_path, {"own.yml": {"nova_ceph_client_uuid": "uuid"}})
    content = "{{ [keystone_ldap.planetexpress.password, cinder_backends.fast.rbd_secret_uuid] | to_json }}"
    task = {"copy": {"content": content, "dest": f"{tmp_path}/read.json"}}
    run_tasks(tmp_path, [task], tmp_path / "own.yml", *out.rglob("*.yml"))

    password, uuid = json.loads((tmp_path / "read.json").read_text())
    assert read_options(tmp_path, f"[ldap]\npassword = {password}", "ldap", "password") == {"password": BIND_PASSWORD}
    assert uuid == "uuid"


@pytest.mark.skipif(not ROLES, reason="OPENSTACK_ANSIBLE_ROLES is not set")
def test_openstack_ansible_keystone_role(tmp_path):
    """The role's tasks change the host, so only its templates run."""
    role = Path(ROLES, "os_keystone")
    out = export(tmp_path, [cloud(), *ldap(), *oidc()], "openstack-ansible").out
    httpd = yaml.safe_load((role / "tasks/keystone_apache.yml").read_text())[-1]["vars"]
    domain = {"src": f"{role}/templates/keystone.domain.conf.j2", "dest": f"{tmp_path}/domain.conf"}
    tasks = [
        *({"include_vars": f"{role}/{name}.yml"} for name in ("defaults/main", "vars/main", "vars/debian")),
        {"template": domain, "with_dict": "{{ keystone_ldap }}"},
        {"copy": {"content": httpd["httpd_vhosts"][0]["options"], "dest": f"{tmp_path}/options"}},
        {"copy": {"content": httpd["httpd_extra_modules"], "dest": f"{tmp_path}/modules"}},
    ]
    run_tasks(tmp_path, tasks, *out.rglob("*.yml"))

    assert option(tmp_path / "domain.conf", "ldap", "password") == BIND_PASSWORD
    assert INCLUDE in (tmp_path / "options").read_text()
    modules = {module["name"]: module["state"] for module in yaml.safe_load((tmp_path / "modules").read_text())}
    assert modules == {"shib": "absent", "auth_openidc": "present", "proxy_uwsgi": "present"}
