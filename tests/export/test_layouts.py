"""The files of each layout, read the way its tool reads them."""

import base64
import hashlib
import json
import re

import jinja2
import pytest
import yaml
from hypothesis import given
from hypothesis import strategies as st
from tests.cinder.harness import AES256_KEY
from tests.export.manifests import (
    BIND_PASSWORD,
    HORIZON_FILES,
    LAYOUTS,
    TEMPLATE_TEXT,
    ceph_key,
    cloud,
    everything,
    export,
    helm_mounts,
    ldap,
    nfs,
    oidc,
    rbd,
    read_options,
    secret_files,
)
from tests.keystone.external import federated

from moorage.app.export import kolla_ansible
from moorage.app.export.manifests import to_yaml

DOMAIN_FILE = "/etc/keystone/domains/keystone.planetexpress.conf"
INCLUDE = b"Include /etc/keystone/moorage-federation/apache.conf\n"
TEMPLATE_OPTION = {"extraOptions": {"goodness_function": TEMPLATE_TEXT}}


def plain_files(folder, documents, *prefixes):
    """The plain layout's files below some paths, by their absolute paths."""
    files = {"/" + path.removeprefix("secrets/"): content for path, content in export(folder, documents).files.items()}
    return {path: content for path, content in files.items() if path.startswith(prefixes)}


def mounted(secrets, volumes, mounts):
    """The files that a container sees, by their absolute paths."""
    data = {obj["metadata"]["name"]: secret_files(obj) for obj in secrets}
    sources = {volume["name"]: volume["secret"] for volume in volumes}
    files = {}
    for mount in mounts:
        source = sources[mount["name"]]
        content = data[source["secretName"]]
        assert all(re.fullmatch(r"[-._a-zA-Z0-9]+", key) for key in content)
        if "items" in source:
            content = {item["path"]: content[item["key"]] for item in source["items"]}
        if "subPath" in mount:
            files[mount["mountPath"]] = content[mount["subPath"]]
        else:
            files |= {f"{mount['mountPath']}/{name}": value for name, value in content.items()}
    return files


def jinja(content, **variables):
    """Render as Ansible does."""
    environment = jinja2.Environment(trim_blocks=True, keep_trailing_newline=True, undefined=jinja2.StrictUndefined)
    return environment.from_string(content.decode()).render(variables)


def test_plain_password_reads_back(tmp_path):
    content = plain_files(tmp_path, [cloud(), *ldap()], DOMAIN_FILE)[DOMAIN_FILE]
    assert read_options(tmp_path, content, "ldap", "password") == {"password": BIND_PASSWORD}


def test_plain_backends_name_their_files(tmp_path):
    files = plain_files(tmp_path, [*nfs(path="/a$b"), *rbd()], "/etc")
    sections = b"".join(content for path, content in files.items() if "/cinder.conf.d/" in path)
    filer = read_options(tmp_path, sections, "filer", "nfs_shares_config", "backend_host")
    fast = read_options(tmp_path, sections, "fast", "rbd_ceph_conf", "backend_host")
    assert files[filer["nfs_shares_config"]] == b"nfs.example.org:/a$b\n"
    assert b"mon_host = 192.0.2.1" in files[fast["rbd_ceph_conf"]]
    assert ceph_key().encode() in files["/etc/ceph/ceph.client.cinder.keyring"]
    assert (filer["backend_host"], fast["backend_host"], b"enabled_backends" in sections) == (None, None, False)
    assert "/etc/ceph/ceph.conf" not in files


def test_plain_steps_name_the_backends_to_enable(tmp_path):
    steps = export(tmp_path, [*nfs(), *rbd()]).report["steps"]
    assert [step for step in steps if "fast,filer" in step and "enabled_backends" in step]


@pytest.mark.parametrize("layout", ["plain", "kolla-ansible", "openstack-ansible", "rhoso"])
def test_api_domain_becomes_a_request_body(tmp_path, layout):
    files = export(tmp_path, [cloud(domainConfig="API"), *ldap(password="a$b%c")], layout).files
    request = "secrets/api/keystone.planetexpress.json"
    assert files.keys() == {request, HORIZON_FILES[layout]}
    assert json.loads(files[request])["config"]["ldap"]["password"] == "a$$b%c"


@given(st.lists(st.sampled_from(["{", "}", "%", "#", "-", " ", "\n", "'", "raw", "endraw"])).map("".join))
def test_kolla_text_survives_jinja(text):
    assert jinja(kolla_ansible.jinja_literal(text)) == text


def test_kolla_templates_render_the_declared_text(tmp_path):
    documents = [cloud(), *ldap(), *rbd(spec=TEMPLATE_OPTION)]
    files = export(tmp_path, documents, "kolla-ansible").files
    domain = jinja(files["secrets/config/keystone/domains/keystone.planetexpress.conf"])
    assert read_options(tmp_path, domain, "ldap", "password") == {"password": BIND_PASSWORD}
    section = jinja(files["config/cinder/cinder-volume.conf"])
    assert read_options(tmp_path, section, "fast", "goodness_function") == TEMPLATE_OPTION["extraOptions"]


def test_kolla_ceph_files_match_the_globals(tmp_path):
    result = export(tmp_path, [*rbd(clusterName="east"), *nfs()], "kolla-ansible")
    variables = result.yaml("add-to-globals.yml")
    assert variables["cinder_backends"] == [{"name": "filer", "enabled": True}]
    assert variables["cinder_ceph_backends"] == [
        {"name": "fast", "enabled": True, "cluster": "east", "user": "cinder", "pool": "volumes"}
    ]
    keyrings = {f"secrets/config/cinder/cinder-{name}/east.client.cinder.keyring" for name in ("volume", "backup")}
    assert {"config/cinder/east.conf", *keyrings} <= result.files.keys()


def test_kolla_virtual_host_includes_the_federation_files(tmp_path):
    files = export(tmp_path, [cloud(), *oidc()], "kolla-ansible").files
    stock = {"/role/templates/httpd-keystone.conf.j2": "<VirtualHost *:5000>\n</VirtualHost>"}
    rendered = jinja(
        files["config/keystone/httpd-keystone.conf"], role_path="/role", lookup=lambda _, path: stock[path]
    )
    modules, host = rendered.split("</IfModule>\n")
    assert modules.index("<IfFile") < modules.index("LoadModule lua_module") < modules.index("</IfFile>")
    assert host == f"<VirtualHost *:5000>\n    {INCLUDE.decode()}</VirtualHost>\n"
    assert read_options(tmp_path, files["config/keystone.conf"], "auth", "methods")["methods"].endswith(",openid")


@pytest.mark.parametrize(
    ("layout", "documents", "name", "path"),
    [
        ("kolla-ansible", [federated.cloud(), *oidc()], "cloud", "spec.authMethods"),
        ("kolla-ansible", [*rbd("a"), *rbd("b", user="b", monitors=["192.0.2.2"])], "b", "spec.rbd.clusterName"),
        (
            "kolla-ansible",
            nfs(spec={"extraOptions": {"filter_function": '"a"'}}),
            "filer",
            "spec.extraOptions[filter_function]",
        ),
        ("rhoso", nfs("a.b"), "a.b", "metadata.name"),
        ("rhoso", nfs(mountOptions="nfsvers=4.2,soft"), "filer", "spec.nfs.mountOptions"),
        ("rhoso", nfs(path="/{{.}}"), "filer", "spec.nfs.path"),
        ("rhoso", rbd(spec=TEMPLATE_OPTION), "fast", "spec.extraOptions[goodness_function]"),
    ],
)
def test_inexpressible_setting_is_refused(tmp_path, layout, documents, name, path):
    refused = export(tmp_path, documents, layout).refused
    assert {key: why.partition(": ")[0] for key, why in refused.items()} == {name: path}
    assert export(tmp_path, documents, "plain").files


@pytest.mark.slow
def test_helm_mounts_the_plain_files(tmp_path):
    expected = plain_files(tmp_path, everything(), "/etc/keystone/domains", "/etc/keystone/moorage-federation")
    secrets, lists = helm_mounts(export(tmp_path, everything(), "openstack-helm"), "keystone")
    pod = lists["mounts"]["keystone_api"]["keystone_api"]
    files = mounted(secrets, pod["volumes"], pod["volumeMounts"])
    assert files == expected | {"/etc/apache2/conf-enabled/moorage.conf": INCLUDE}
    assert "{{" not in yaml.safe_dump(secrets)
    assert {obj["metadata"]["annotations"]["helm.sh/resource-policy"] for obj in secrets} == {"keep"}


def has_list(value):
    return any(map(has_list, value.values())) if isinstance(value, dict) else isinstance(value, list)


def test_helm_values_replace_no_list(tmp_path):
    result = export(tmp_path, everything(), "openstack-helm")
    for path in ("secrets/keystone-values.yaml", "secrets/cinder-values.yaml", "horizon-values.yaml"):
        assert result.yaml(path).keys() == {"conf"}
        assert not has_list(result.yaml(path))


@pytest.mark.parametrize("service", ["cinder_volume", "cinder_backup"])
def test_helm_backends_name_their_files(tmp_path, service):
    result = export(tmp_path, [*nfs(), *rbd(spec=TEMPLATE_OPTION)], "openstack-helm")
    secrets, lists = helm_mounts(result, "cinder")
    assert lists.keys() == {"mounts"}, "charts before 2026.1 ignore etcSources"

    sections = "".join(
        f"[{section}]\n{name} = {value}\n"
        for section, options in result.yaml("secrets/cinder-values.yaml")["conf"]["cinder"].items()
        for name, value in options.items()
    )
    fast = read_options(tmp_path, sections, "fast", "goodness_function", "rbd_ceph_conf")
    pod = lists["mounts"][service][service]
    files = mounted(secrets, pod["volumes"], pod["volumeMounts"])
    assert files.keys() == {fast["rbd_ceph_conf"], "/etc/ceph/ceph.client.cinder.keyring"}
    assert fast["goodness_function"] == TEMPLATE_TEXT
    assert read_options(tmp_path, sections, "filer", "nas_host") == {"nas_host": "nfs.example.org"}


def test_helm_api_domain_is_escaped(tmp_path):
    documents = [cloud(domainConfig="API"), *ldap(password="a$b%c", extraOptions={"user_enabled_default": "$%s"})]
    conf = export(tmp_path, documents, "openstack-helm").yaml("secrets/keystone-values.yaml")["conf"]
    options = conf["ks_domains"]["planetexpress"]["ldap"]
    assert (options["password"], options["user_enabled_default"]) == ("a$$b%c", "$$%%s")
    assert conf["keystone"]["identity"]["domain_configurations_from_database"] == "true"


def test_helm_password_change_restarts_the_pods(tmp_path):
    first, second = (
        export(tmp_path, [cloud(), *ldap(password=password)], "openstack-helm").yaml("secrets/keystone-values.yaml")
        for password in ("first", "second")
    )
    assert first["conf"] != second["conf"]


@pytest.mark.parametrize("text", ["y", "n", "1e3", "0o7", "yes", "null"])
def test_yaml_quotes_text_that_go_would_convert(text):
    assert re.search(rf"""key: ["']{text}["']""", to_yaml("", {"key": text}).decode())


def test_rhoso_mounts_the_plain_files(tmp_path):
    expected = plain_files(tmp_path, everything(), "/etc/keystone/domains", "/etc/keystone/moorage-f", "/etc/ceph")
    result = export(tmp_path, everything(), "rhoso")
    secrets = list(yaml.safe_load_all(result.files["secrets/secrets.yaml"]))
    spec = result.yaml("add-to-control-plane.yaml")["spec"]
    keystone, cinder = spec["keystone"]["template"], spec["cinder"]["template"]
    files, pods = {}, []
    for template in (keystone, cinder):
        [extra] = template["extraMounts"][0]["extraVol"]
        files |= mounted(secrets, extra["volumes"], extra["mounts"])
        pods += extra["propagation"]
    assert (files, pods) == (expected, ["Keystone", "fast", "CinderBackup"])
    [include] = (
        obj for obj in secrets if obj["metadata"]["name"] == keystone["httpdCustomization"]["customConfigSecret"]
    )
    assert [*secret_files(include).values()] == [INCLUDE]
    section = cinder["cinderVolumes"]["filer"]["customServiceConfig"]
    assert read_options(tmp_path, section, "filer", "nas_secure_file_operations", "nfs_mount_options") == {
        "nas_secure_file_operations": "false",
        "nfs_mount_options": None,
    }


@pytest.mark.parametrize("layout", LAYOUTS)
def test_first_steps_say_what_is_replaced(tmp_path, layout):
    steps = "\n".join(export(tmp_path, everything(), layout).report["steps"])
    first = steps[: steps.index("Apply the manifests")]
    subjects = ("--current", "OIDCProviderMetadataURL", "/websso/openid", "sso_callback_template", "active-active")
    assert [subject for subject in subjects if subject not in first] == []


@pytest.mark.parametrize("layout", LAYOUTS)
def test_aes256k_key_is_exported_with_a_precaution(tmp_path, layout):
    result = export(tmp_path, rbd(key=AES256_KEY), layout)

    assert [step for step in result.report["steps"] if "aes256k" in step]
    assert AES256_KEY not in str(result.report)


def test_plain_ceph_files_reach_cinder_backup(tmp_path):
    files = export(tmp_path, rbd()).report["files"]
    assert ["cinder-backup" in file["instruction"] for file in files if "etc/ceph" in file["path"]] == [True, True]


def test_kolla_first_ceph_backend_gives_nova_its_keyring(tmp_path):
    result = export(tmp_path, rbd(clusterName="second", user="fast"), "kolla-ansible")
    keyring = "{ceph_cluster}.client.{ceph_cinder_user}.keyring".format_map(result.yaml("first-ceph-globals.yml"))
    assert ceph_key().encode() in result.files[f"secrets/config/nova/{keyring}"]
    assert [step for step in result.report["steps"] if "--tags cinder,nova" in step]


def test_kolla_libvirt_secret_is_only_for_its_user(tmp_path):
    uuid = "11111111-1111-1111-1111-111111111111"
    other_cluster = rbd("c", clusterName="c", monitors=["192.0.2.3"])
    documents = [*rbd("a"), *rbd("b", user="b"), *other_cluster, *rbd("d", secretUUID=uuid)]
    template = export(tmp_path, documents, "kolla-ansible").files["config/cinder/cinder-volume.conf"]
    conf = jinja(template, cinder_rbd_secret_uuid="kolla")
    found = [read_options(tmp_path, conf, name, "rbd_secret_uuid")["rbd_secret_uuid"] for name in "abcd"]
    assert found == ["kolla", "", "", uuid]


def test_kolla_nfs_conditions_precede_the_run(tmp_path):
    steps = "\n".join(export(tmp_path, nfs(), "kolla-ansible").report["steps"])
    assert steps.index("cinder_cluster_name") < steps.index("nfs_mount_point_base") < steps.index("reconfigure")


def test_openstack_ansible_domain_equals_the_plain_file(tmp_path):
    expected = plain_files(tmp_path, [cloud(), *ldap()], DOMAIN_FILE)[DOMAIN_FILE]
    content = export(tmp_path, [cloud(), *ldap()], "openstack-ansible").files["secrets/add-to-user_secrets.yml"]
    assert b"password: !unsafe " in content

    options = yaml.safe_load(content.replace(b"!unsafe", b""))["keystone_ldap"]["planetexpress"]
    lines = "".join(f"{name} = {value}".rstrip() + "\n" for name, value in options.items())
    assert expected.decode() == f"[identity]\ndriver = ldap\n\n[ldap]\n{lines}"


def test_openstack_ansible_allows_the_callback_script(tmp_path):
    result = export(tmp_path, [cloud(), *oidc()], "openstack-ansible")
    [script] = re.findall(b"<script>(.*)</script>", result.files["moorage-federation/sso_callback_template.html"])
    directives = "\n".join(result.yaml("add-to-user_variables.yml")["_keystone_httpd_base_options"]).encode()
    assert INCLUDE in directives
    assert b"'sha256-%s'" % base64.b64encode(hashlib.sha256(script).digest()) in directives


def test_openstack_ansible_installs_the_plain_ceph_files(tmp_path):
    expected = plain_files(tmp_path, rbd(), "/etc/ceph")
    result = export(tmp_path, rbd(), "openstack-ansible")
    files = {"/etc/openstack_deploy/" + path.removeprefix("secrets/"): data for path, data in result.files.items()}
    [extra] = result.yaml("add-to-user_variables.yml")["ceph_extra_confs"]
    assert {extra["dest"]: files[extra["src"]], extra["keyring_dest"]: files[extra["keyring_src"]]} == expected
    assert (
        "{ceph_keyrings_dir}/{cinder_ceph_client}.keyring".format_map(result.yaml("first-ceph-variables.yml")) in files
    )


@pytest.mark.parametrize("layout", LAYOUTS)
def test_roles_of_directory_groups_are_left_to_a_step(tmp_path, layout):
    groups = [{"name": "ship_crew", "roleAssignments": [{"role": "member", "domain": True}]}]

    steps = export(tmp_path, [cloud(), *ldap(groups=groups)], layout).report["steps"]

    assert "spec.groups of: planetexpress" in str(steps)
