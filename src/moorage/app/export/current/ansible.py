"""Read the variables of kolla-ansible and OpenStack-Ansible."""

from collections.abc import Sequence
from pathlib import PurePath
from typing import Final

from moorage.cinder.ceph import keyring_name
from moorage.keystone.service.config.conf import DEFAULT_METHODS

from . import kolla_federation
from .deployment import Deployment, Section
from .kubernetes import as_options
from .values import Value

_KOLLA_BACKENDS: Final = (
    ("cinder_backend_ceph", "cinder_backend_ceph_name", "rbd-1"),
    ("enable_cinder_backend_lvm", "cinder_backend_lvm_name", "lvm-1"),
    ("enable_cinder_backend_nfs", "cinder_backend_nfs_name", "nfs-1"),
)
"""The switch, name variable and default name of each built-in backend whose name a CinderBackend can have."""


def add_kolla(deployment: Deployment, documents: Sequence[Value]) -> None:
    for document in documents:
        deployment.variables |= document.fields()

    if deployment.kolla:
        kolla_federation.add(deployment, deployment.kolla)
    if documents or deployment.kolla:
        _kolla_keystone(
            deployment, str(deployment.kolla.folder / "globals.yml") if deployment.kolla else documents[0].file
        )
        _kolla_cinder(deployment)


def _kolla_keystone(deployment: Deployment, file: str) -> None:
    providers = deployment.variable("keystone_identity_providers").entries()
    for provider in providers:
        if provider.get("protocol").text() == "openid":
            deployment.oidc.append(provider.place)
            deployment.oidc_issuers[provider.place] = provider.get("identifier").text()

    switch = deployment.variable("enable_keystone_federation")
    federated = switch.is_true() if switch.is_set else bool(providers)
    methods = "password,token,openid,application_credential" if federated else ",".join(DEFAULT_METHODS)
    deployment.add_default("auth", "methods", methods, file)

    dashboards = deployment.variable("keystone_trusted_dashboards")
    if dashboards.data or (not dashboards.is_set and deployment.setting("enable_horizon").is_true()):
        deployment.add_default("federation", "trusted_dashboard", "", file)

    if (attribute := deployment.variable("keystone_remote_id_attribute_oidc")).is_set:
        deployment.add_default("openid", "remote_id_attribute", attribute.text(), attribute.place)


def _kolla_cinder(deployment: Deployment) -> None:
    variable = deployment.variable
    cluster = variable("cinder_cluster_name")
    deployment.add_default("DEFAULT", "cluster", cluster.text(), cluster.place)

    for entry in (*variable("cinder_backends").entries(), *variable("cinder_ceph_backends").entries()):
        deployment.add_backend_name(entry.get("name").text(), entry.place)
    for switch, name, default in _KOLLA_BACKENDS:
        if variable(switch).is_true():
            deployment.add_backend_name(variable(name).text(default), variable(switch).place)


def add_openstack_ansible(deployment: Deployment, documents: Sequence[Value]) -> None:
    """Add OpenStack-Ansible's variables, and the Keystone and Cinder settings in them, to the deployment.

    The variables of all hosts are merged, because an export does not say which hosts get a backend.
    """
    hosts = [host for document in documents for host in document.get("storage_hosts").fields().values()]
    for scope in (*(host.get(key) for host in hosts for key in ("host_vars", "container_vars")), *documents):
        deployment.variables |= scope.fields()
        for name in ("cinder_backends", "cinder_cinder_conf_overrides", "keystone_keystone_conf_overrides"):
            for section, options in scope.get(name).fields().items():
                if section != "limit_container_types":
                    deployment.add_options(section, options.place, as_options(options))

    if documents:
        _openstack_ansible_keystone(deployment, documents[0].file)
        _openstack_ansible_cinder(deployment)


def _openstack_ansible_keystone(deployment: Deployment, file: str) -> None:
    for name, options in deployment.variable("keystone_ldap").fields().items():
        deployment.domains[name] = Section(options.place, options.fields())

    methods = deployment.variable("keystone_auth_methods").text("password,token,application_credential")
    provider = deployment.variable("keystone_sp")
    if provider.get("apache_mod").text() == "mod_auth_openidc":
        deployment.oidc.append(provider.place)
        methods += ",openid"
    elif provider.fields():
        methods += ",saml2"
    deployment.add_default("auth", "methods", methods, file)

    if (page := deployment.variable("keystone_sso_callback_file_path")).is_set:
        deployment.add_default("federation", "sso_callback_template", page.text(), page.place)


def ceph_monitors(deployment: Deployment) -> Value:
    """Return OpenStack-Ansible's `ceph_mons`, or the inventory group that is its default.

    Release 2026.1 renamed the group, and a cloud with availability zones has one with a prefix for each.
    """
    groups = (name for name in deployment.variables if name.endswith(("ceph-mon_hosts", "ceph_mon_hosts")))
    candidates = map(deployment.variable, ("ceph_mons", *groups))
    return next((value for value in candidates if value.data), Value())


def _openstack_ansible_cinder(deployment: Deployment) -> None:
    variable = deployment.variable
    switch = variable("cinder_active_active_cluster")
    if switch.is_true():
        deployment.add_default("DEFAULT", "cluster", "ceph", switch.place)
    elif not switch.is_set and (pools := deployment.rbd_backends()):
        deployment.add_default("DEFAULT", "cluster", "ceph", pools[0].place)

    for entry in variable("ceph_extra_confs").entries():
        if "/moorage/" not in entry.get("keyring_src").text():
            deployment.add_generated_keyring(PurePath(entry.get("keyring_dest").text()).name, entry.place)

    source = variable("ceph_keyrings_dir") if variable("ceph_keyrings_dir").is_set else ceph_monitors(deployment)
    if source.data and not (isinstance(source.data, str) and "/moorage/" in source.data):
        name = keyring_name(variable("ceph_cluster_name").text("ceph"), variable("cinder_ceph_client").text("cinder"))
        deployment.add_generated_keyring(name, source.place)
