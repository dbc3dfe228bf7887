"""Cases in which a tool other than kolla-ansible would change, ignore or misplace what is exported."""

import pytest
from oslo_config import cfg
from tests.export.deployments import export_into, write
from tests.export.manifests import METHODS, cloud, export, helm_mounts, ldap, nfs, oidc, rbd

from moorage.keystone.service.config.conf import DEFAULT_METHODS

OSA = "openstack-ansible"
MONITOR_GROUPS = ["ceph-mon_hosts", "ceph_mon_hosts", "az1_ceph_mon_hosts"]


def steps(result):
    assert result.process.returncode == 0, result.process.stderr
    return "\n".join(result.report["steps"])


def site_with_monitors(group):
    return {"openstack_user_config.yml": {group: {"one": {"ip": "192.0.2.9"}}}, "user_variables.yml": {"debug": False}}


@pytest.mark.parametrize("group", MONITOR_GROUPS)
def test_inventory_monitors_stay_the_main_cluster(tmp_path, group):
    result = export_into(tmp_path, rbd(clusterName="second"), OSA, site_with_monitors(group))
    assert result.yaml("add-to-user_variables.yml").keys() == {"ceph_extra_confs", "nova_cinder_rbd_inuse"}


@pytest.mark.parametrize("group", MONITOR_GROUPS)
def test_keyring_from_inventory_monitors_is_not_replaced(tmp_path, group):
    result = export_into(tmp_path, rbd(), OSA, site_with_monitors(group))
    assert [conflict["reason"] for conflict in result.report["conflicts"]] == ["KeyringReplaced"]


@pytest.mark.parametrize(("value", "refused"), [("a ;b", True), ("a; b", False), ("a;b ;c", False)])
def test_value_that_config_template_would_cut_is_refused(tmp_path, value, refused):
    result = export(tmp_path, nfs(spec={"extraOptions": {"filter_function": value}}), OSA)

    fields = [item["why"].partition(":")[0] for item in result.report["refused"]]
    assert fields == (["spec.extraOptions[filter_function]"] if refused else [])


@pytest.mark.parametrize(("value", "place"), [("{{ a }}", "host_vars"), ("a", "container_vars")])
def test_tagged_value_stays_out_of_the_dynamic_inventory(tmp_path, value, place):
    result = export(tmp_path, rbd(spec={"extraOptions": {"filter_function": value}}), OSA)
    assert place in result.files["add-to-storage-hosts.yml"].decode().splitlines()[0]


@pytest.mark.parametrize(
    ("enabled", "needed"), [("own", True), (["own"], True), ("own, filer", False), (["filer"], False), (None, False)]
)
def test_overridden_enabled_backends_gets_a_step(tmp_path, enabled, needed):
    current = {"user_variables.yml": {"cinder_cinder_conf_overrides": {"DEFAULT": {"enabled_backends": enabled}}}}
    result = export_into(tmp_path, nfs(), OSA, current, "--accept=BackendReplaced")
    assert ("Append filer to" in steps(result)) == needed


def test_password_that_starts_like_a_jinja_header_is_tagged(tmp_path):
    result = export(tmp_path, [cloud(), *ldap(password="#jinja2:x")], OSA)
    assert b'!unsafe "#jinja2:x"' in result.files["secrets/add-to-user_secrets.yml"]


def test_helm_mounts_the_include_where_the_sites_apache_reads_it(tmp_path):
    current = {"values.yaml": {"conf": {"software": {"apache2": {"conf_dir": "/etc/httpd/conf.d"}}}}}
    result = export_into(tmp_path, [cloud(authMethods=list(DEFAULT_METHODS)), *oidc()], "openstack-helm", current)

    _, pod = helm_mounts(result, "keystone")
    mounts = pod["mounts"]["keystone_api"]["keystone_api"]["volumeMounts"]
    assert "/etc/httpd/conf.d/moorage.conf" in [mount["mountPath"] for mount in mounts]


def test_rhoso_names_the_release_that_keystones_mounts_need(tmp_path):
    assert "feature release 3" in steps(export(tmp_path, [cloud(), *ldap()], "rhoso"))
    assert "feature release" not in steps(export(tmp_path, rbd(), "rhoso"))


def test_plain_says_that_the_main_file_can_override_the_export(tmp_path):
    write(tmp_path, {"keystone.conf": f"[auth]\nmethods = {','.join(METHODS)}\n"})
    result = export(tmp_path, [cloud(), *oidc()])

    conf = cfg.ConfigOpts()
    conf.register_opt(cfg.ListOpt("methods"), group="auth")
    folder = result.out / "etc/keystone/keystone.conf.d"
    conf([f"--config-file={tmp_path}/keystone.conf"], default_config_dirs=[str(folder)])

    assert "openid" not in conf.auth.methods
    assert "--config-file" in steps(result)
