"""examples/production with a backend on Ceph, as Flux applies it. cert-manager issues every server's certificate."""

import contextlib
from dataclasses import dataclass

import yaml
from tests.e2e.cinder.deployment import EXAMPLES
from tests.e2e.neighbours.cluster import Cluster, running_cluster
from tests.e2e.production.deployment import OVERCOMMIT, example_documents
from tests.real import clusters
from tests.real.cert_manager import ClusterIssuer, create_issuer
from tests.real.flux import Kustomization

from moorage.demo.servers.ceph import Ceph, ceph


@dataclass
class Site:
    """Everything but the database, which each test module adds."""

    cluster: Cluster
    flux: Kustomization
    authority: ClusterIssuer
    storage: Ceph
    members: list[clusters.Member]

    @property
    def kubeconfig(self):
        return self.cluster.kubectl.kubeconfig

    def documents(self, *databases):
        """The example's documents, the backend and the Secrets that the example leaves to the user."""
        [backend] = yaml.safe_load_all((EXAMPLES / "cinder-backends" / "rbd.yaml").read_text())
        backend["spec"]["rbd"] |= {"monitors": [self.storage.monitor], "networks": ["127.0.0.0/8"]}
        backend["spec"]["extraOptions"] = OVERCOMMIT

        key = _secret("ceph-client-cinder", {"userKey": self.storage.key("cinder")})
        authority = _secret("servers-ca", {"ca.crt": self.authority.pem.decode()})
        return [*example_documents([*databases, *self.members]), key, authority, backend]

    def commit(self, documents):
        """Have Flux reconcile the documents, and expect them to become healthy."""
        printed = self.flux.reconcile(documents)
        assert printed.code == 0, printed.errors + self.cluster.kubectl(
            "get", "keystone,cinder,cinderbackend", "-oyaml"
        )
        return printed.output


def _secret(name, values):
    metadata = {"name": name, "namespace": "openstack"}
    return {"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "stringData": values}


@contextlib.contextmanager
def site_without_database(folder):
    with contextlib.ExitStack() as stack:
        storage = stack.enter_context(ceph(folder / "ceph"))
        storage.create_pool("volumes")
        storage.create_user("cinder", "volumes")

        cluster = stack.enter_context(running_cluster(folder))
        authority = create_issuer(cluster.kubectl, "servers")
        brokers = stack.enter_context(clusters.rabbitmq_cluster(folder, authority))
        caches = stack.enter_context(clusters.memcached_servers(folder))

        flux = Kustomization.create(cluster.kubectl, folder / "git")
        yield Site(cluster, flux, authority, storage, [*brokers, *caches])
