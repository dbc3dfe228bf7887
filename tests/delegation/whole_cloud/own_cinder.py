"""Replace the cloud's Cinder with one that Moorage deploys, on Ceph."""

import json
from contextlib import ExitStack, contextmanager

from tests.real import database, environments, rabbitmq
from tests.real.delegation.deployment import BIN
from tests.real.keystone import PASSWORD

from moorage.demo.servers.ceph import ceph

PROGRAMS = ("cinder", "cinder-scheduler", "cinder-volume")


def _secret(name, **data):
    return {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "stringData": data}


def _resource(kind, name, spec):
    return {"apiVersion": "cinder.openstack.c5c3.io/v1alpha1", "kind": kind, "metadata": {"name": name}, "spec": spec}


def _manifests(deployment, cluster):
    services = deployment.services
    cinder = {
        "openStackRelease": "2026.2",
        "image": {"repository": "moorage/cinder", "tag": "29.0.0"},
        "database": {
            "host": "127.0.0.1",
            "port": services.database.port,
            "database": "own_cinder",
            "secretRef": {"name": "database"},
        },
        # The other Cinder has already declared classic queues.
        "messaging": {
            "queueType": "Classic",
            "hosts": [f"127.0.0.1:{services.broker.port}"],
            "secretRef": {"name": "broker"},
        },
        "keystoneEndpoint": deployment.cloud.url,
        "serviceUser": {"secretRef": {"name": "account"}},
        "keyManager": {"type": "Barbican", "barbican": {"endpoint": services.url("barbican")}},
        "api": {"deployment": {"replicas": 1}, "uwsgi": {"processes": 1, "threads": 4}},
        "delegation": {"publicEndpoint": f"http://{deployment.public_address}"},
    }
    rbd = {
        "pool": "volumes",
        "user": "cinder",
        "monitors": [cluster.monitor],
        "networks": ["127.0.0.0/8"],
        "keySecretRef": {"name": "ceph"},
    }
    return [
        _secret("account", password=PASSWORD),
        _secret("database", username=database.USER, password=services.database.password),
        _secret("broker", username="openstack", password=rabbitmq.PASSWORD),
        _secret("ceph", userKey=cluster.create_user("cinder", "volumes")),
        _resource("Cinder", "cinder", cinder),
        _resource("CinderBackend", "rbd", {"cinderRef": {"name": "cinder"}, "type": "RBD", "rbd": rbd}),
    ]


@contextmanager
def own_cinder(deployment, folder):
    """Yield the Ready Cinder resource. It has its own database, and serves at the catalog's address."""
    services = deployment.services
    data = folder / "machine"
    target = f"--kubeconfig {data}/kubeconfig -n default"

    with ExitStack() as stack:
        services.stop(*PROGRAMS)
        stack.callback(services.start, *PROGRAMS)
        services.database.sql("CREATE OR REPLACE DATABASE own_cinder CHARACTER SET utf8")

        cluster = stack.enter_context(ceph(folder / "ceph"))
        cluster.create_pool("volumes")
        (folder / "cinder.yaml").write_text("\n---\n".join(map(json.dumps, _manifests(deployment, cluster))))

        # Building an image needs this machine's cache and package settings.
        moorage = BIN / "moorage"
        environments.run(
            moorage, "up", "--detach", "--data", data, "--publish", f"default/cinder={services.ports['cinder']}"
        )
        stack.callback(environments.run, moorage, "down", "--data", data)

        deployment.run(f"moorage apply -f {folder}/cinder.yaml {target}")
        deployment.run(f"moorage wait CinderBackend rbd --for ServiceUp --timeout 15m {target}")
        deployment.run(f"moorage wait Cinder cinder {target}")
        deployment.add_encrypted_type()
        yield json.loads(deployment.run(f"moorage get Cinder cinder -o json {target}"))
