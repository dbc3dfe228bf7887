"""Ceph 20's object gateway from Debian's packages, on a cluster of its own, for tokens of Keystone."""

import os
import signal
from contextlib import contextmanager

from tests.real.keystone import PASSWORD
from tests.real.ports import free_port, holds
from tests.real.process import Command

from moorage.demo.servers.ceph import CEPH_20, ceph
from moorage.demo.servers.suite import Suite

WITH_GATEWAY = Suite(CEPH_20.name, (*CEPH_20.packages, "radosgw"))


@contextmanager
def object_gateway(folder, keystone_url, account):
    """Yield the URL of the Swift API. `account` is the gateway's user in the domain Default and its project service."""
    port = free_port()
    options = {
        "frontends": f"beast endpoint=127.0.0.1:{port}",
        "data": folder,
        "thread_pool_size": 16,
        "keystone_url": keystone_url,
        "keystone_accepted_roles": "member",
        "keystone_admin_user": account.name,
        "keystone_admin_password": PASSWORD,
        "keystone_admin_domain": "Default",
        "keystone_admin_project": "service",
    }

    with ceph(folder, suite=WITH_GATEWAY) as cluster:
        cluster.run("ceph", "config", "set", "global", "osd_pool_default_pg_num", "1")
        with cluster.conf.open("a") as conf:
            conf.writelines(["[client]\n", *(f"rgw_{name} = {value}\n" for name, value in options.items())])

        environment = {"PATH": os.defpath, "CEPH_CONF": str(cluster.conf)}
        gateway = WITH_GATEWAY.start(Command("radosgw", ["radosgw", "-d"], folder, environment, signal.SIGKILL))
        try:
            gateway.wait_until(lambda: holds(gateway.pid, port), limit=300)
            yield f"http://127.0.0.1:{port}/swift/v1"
        finally:
            gateway.stop()
