"""The drill's rows for Cinder, CinderBackend and CinderBackupBackend."""

import uuid
from contextlib import contextmanager
from functools import partial, reduce

from tests.cinder.harness import KEY
from tests.real.ports import free_port

from moorage.core.meta import value_at
from moorage.demo.openstack import log_in_as_admin
from moorage.demo.servers.ports import free_address
from moorage.kube import resources

from .cinder_site import BACKUP_EXPORT, BACKUP_POOL, EXPORT, POOL, RESOURCES
from .drill import Row

_MONITOR = 45
"""Seconds for the sidecar's interval and timeouts, and the pod's readiness probe."""
_ONE_ADDRESS = "the drill's server has one address"


def _field_row(kind, name, field, wrong, outage, rotation=_ONE_ADDRESS):
    """`wrong` takes the site, and returns the mistyped value."""
    path = field.split(".")

    def edit(site, value):
        site.patch(RESOURCES[kind], name, reduce(lambda inner, key: {key: inner}, reversed(path), value))

    @contextmanager
    def typo(site):
        original = value_at(site.resource(), *path)
        edit(site, wrong(site))
        try:
            yield
        finally:
            edit(site, original)

    return Row(kind, name, field, typo, outage, rotation, detection=_MONITOR)


@contextmanager
def _wrong_secret(name, site, key="password", value="mistyped"):
    original = site.secret(name, key)
    site.declare(name, key, value)
    try:
        yield
    finally:
        site.call(lambda api: api.set_secret(name, **{key: original}))


def _password_rotation(secret, change, characters, site):
    """The password has the characters that a URL, oslo.config or the kubelet could misread."""
    password = f"{uuid.uuid4().hex[:8]} $host $(A) %41+@:,;?#={characters}"
    return partial(change, site, password), partial(site.declare, secret, "password", password)


def _set_database_password(site, password):
    site.database.set_password(password)


def _set_broker_password(site, password):
    site.broker.control("change_password", "openstack", password)


async def set_service_password_at(url, password):
    admin = await log_in_as_admin(url)
    await admin.call("PATCH", f"/users/{await admin.find('users', 'name=cinder')}", {"user": {"password": password}})


def _set_service_password(site, password):
    async def change(api):
        await set_service_password_at(await api.url(), password)

    site.call(change)


def _key_rotation(site):
    key = site.ceph.run("ceph-authtool", "--gen-print-key").strip()
    keyring = site.ceph.folder / "new.keyring"
    keyring.write_text(
        site.ceph.run("ceph", "auth", "get", f"client.{site.name}").replace(site.ceph.key(site.name), key)
    )
    return partial(site.ceph.run, "ceph", "auth", "import", "-i", keyring), partial(
        site.declare, site.name, "userKey", key
    )


@contextmanager
def _outage(begin, end):
    begin()
    try:
        yield
    finally:
        end()


def _database_stopped(site):
    return _outage(site.database.stop, site.database.start)


def _broker_stopped(site):
    return _outage(partial(site.broker.control, "stop_app"), partial(site.broker.control, "start_app"))


def _ceph_stopped(site):
    return _outage(site.ceph.stop_monitor, site.ceph.start_monitor)


def _keystone_stopped(site):
    def stop():
        site.machine.run("pause", "Keystone", "keystone", "-n", site.namespace)
        site.patch(resources.DEPLOYMENTS, "keystone", {"spec": {"replicas": 0}})

    return _outage(stop, partial(site.machine.run, "resume", "Keystone", "keystone", "-n", site.namespace))


def _service_role_removed(site):
    """The user can still log in, and validate its own token."""

    async def swap(old, new, api):
        admin = await log_in_as_admin(await api.url())
        project, user = await admin.find("projects", "name=service"), await admin.find("users", "name=cinder")
        for method, role in (("PUT", new), ("DELETE", old)):
            await admin.call(
                method, f"/projects/{project}/users/{user}/roles/{await admin.find('roles', f'name={role}')}"
            )

    return _outage(
        lambda: site.call(partial(swap, "service", "reader")), lambda: site.call(partial(swap, "reader", "service"))
    )


def _pool_read_only(site):
    def grant(profile):
        caps = ("mon", "profile rbd", "osd", f"profile {profile} pool={site.name}", "mgr", "profile rbd")
        site.ceph.run("ceph", "auth", "caps", f"client.{site.name}", *caps)

    return _outage(partial(grant, "rbd-read-only"), partial(grant, "rbd"))


def _export_read_only(site):
    export = site.export(site.name)
    return _outage(partial(export.chmod, 0o555), partial(export.chmod, 0o777))


def _pool_rows(kind, name, outage):
    return (
        _field_row(kind, name, "spec.rbd.monitors", lambda site: [f"{site.ceph.address}:{free_port()}"], outage),
        Row(
            kind,
            name,
            "spec.rbd.keySecretRef",
            partial(_wrong_secret, name, key="userKey", value=KEY),
            _pool_read_only,
            _key_rotation,
            detection=_MONITOR,
        ),
    )


def _export_rows(kind, name):
    stays = "another export strands the data"
    return (
        _field_row(kind, name, "spec.nfs.server", lambda _: "127.0.0.1", "the drill has no NFS server to stop", stays),
        _field_row(kind, name, "spec.nfs.path", lambda _: "/locked", _export_read_only, stays),
    )


def _password_row(field, secret, change, characters, outage):
    rotation = partial(_password_rotation, secret, change, characters)
    return Row("Cinder", "cinder", field, partial(_wrong_secret, secret), outage, rotation)


_cinder_row = partial(_field_row, "Cinder", "cinder")
_STAYS_OPEN = "open connections outlive a changed password, so the row of the host stops the server"
ROWS = (
    _password_row("spec.messaging.secretRef", "cinder-broker", _set_broker_password, "é", _STAYS_OPEN),
    _password_row(
        "spec.serviceUser.secretRef", "cinder-service-user", _set_service_password, "/\\$é", _service_role_removed
    ),
    _password_row("spec.database.secretRef", "cinder-db", _set_database_password, "/", _STAYS_OPEN),
    _cinder_row("spec.database.host", lambda site: free_address(site.database.port), _database_stopped),
    _cinder_row("spec.database.port", lambda _: free_port(), "the row of the host stops the server"),
    _cinder_row("spec.messaging.hosts", lambda _: [f"127.0.0.1:{free_port()}"], _broker_stopped),
    _cinder_row("spec.messaging.vhost", lambda _: "mistyped", "the row of the hosts stops the server"),
    _cinder_row("spec.keystoneEndpoint", lambda _: f"http://127.0.0.1:{free_port()}/v3", _keystone_stopped),
    *_pool_rows("CinderBackend", POOL, _ceph_stopped),
    *_export_rows("CinderBackend", EXPORT),
    *_pool_rows("CinderBackupBackend", BACKUP_POOL, "the volumes are in the same Ceph cluster"),
    *_export_rows("CinderBackupBackend", BACKUP_EXPORT),
)

_NOT_NEEDED = "an empty volume does not need it, and Moorage does not test it"
_OPTIONAL_CACHE = "without memcached, Cinder validates each token with Keystone"
_NO_TLS = "part of the same trial as the password, and the drill's servers have no TLS"
_OTHER_OPERATOR = "needs another operator, and resolves to an address that has the same trial as a declared one"
_POLICY_ONLY = "only the NetworkPolicy uses it, which one machine does not enforce"
_INLINE_BACKUP = "tested by the same code as the field of a CinderBackupBackend"
EXEMPT = {
    ("Cinder", "spec.backup.ceph.keySecretRef"): _INLINE_BACKUP,
    ("Cinder", "spec.backup.ceph.monitors"): _INLINE_BACKUP,
    ("Cinder", "spec.backup.ceph.networks"): _POLICY_ONLY,
    ("Cinder", "spec.bootstrap.adminPasswordSecretRef"): "only the bootstrap Job gets it",
    ("Cinder", "spec.bootstrap.publicEndpoint"): "no pod gets it; tests/cinder/test_verdict.py covers its probe",
    ("Cinder", "spec.cache.clusterRef"): _OPTIONAL_CACHE,
    ("Cinder", "spec.cache.servers"): _OPTIONAL_CACHE,
    ("Cinder", "spec.database.clusterRef"): _OTHER_OPERATOR,
    ("Cinder", "spec.database.tls.caBundleSecretRef"): _NO_TLS,
    ("Cinder", "spec.database.tls.clientCertSecretRef"): _NO_TLS,
    ("Cinder", "spec.delegation.caBundleSecretRef"): _NOT_NEEDED,
    ("Cinder", "spec.delegation.endpoint"): _NOT_NEEDED,
    ("Cinder", "spec.delegation.publicEndpoint"): _NOT_NEEDED,
    ("Cinder", "spec.gateway.hostname"): "needs a Gateway, and has the same probe as the public endpoint",
    ("Cinder", "spec.glanceEndpoint"): _NOT_NEEDED,
    ("Cinder", "spec.keyManager.barbican.endpoint"): _NOT_NEEDED,
    ("Cinder", "spec.keystonePublicEndpoint"): "Cinder only names it in a 401 response",
    ("Cinder", "spec.messaging.clusterRef"): _OTHER_OPERATOR,
    ("Cinder", "spec.messaging.tls.caBundleSecretRef"): _NO_TLS,
    ("CinderBackend", "spec.rbd.networks"): _POLICY_ONLY,
    ("CinderBackupBackend", "spec.rbd.networks"): _POLICY_ONLY,
}
