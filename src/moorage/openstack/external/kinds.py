"""The optional kinds, and the RBAC rules for them."""

from typing import Final

from moorage.core.meta import ResourceType
from moorage.runtime.install import Access

_MARIADB: Final = ("k8s.mariadb.com", "v1alpha1")
_ESO: Final = "external-secrets.io"

MARIADB: Final = ResourceType(*_MARIADB, "MariaDB", "mariadbs")
DATABASE: Final = ResourceType(*_MARIADB, "Database", "databases")
USER: Final = ResourceType(*_MARIADB, "User", "users")
GRANT: Final = ResourceType(*_MARIADB, "Grant", "grants")
MEMCACHED: Final = ResourceType("memcached.c5c3.io", "v1beta1", "Memcached", "memcacheds")
RABBITMQ: Final = ResourceType("rabbitmq.com", "v1beta1", "RabbitmqCluster", "rabbitmqclusters")
SECRET_STORE: Final = ResourceType(_ESO, "v1", "SecretStore", "secretstores")
CLUSTER_SECRET_STORE: Final = ResourceType(_ESO, "v1", "ClusterSecretStore", "clustersecretstores", namespaced=False)
PUSH_SECRET: Final = ResourceType(_ESO, "v1alpha1", "PushSecret", "pushsecrets")
CERTIFICATE: Final = ResourceType("cert-manager.io", "v1", "Certificate", "certificates")
HTTP_ROUTE: Final = ResourceType("gateway.networking.k8s.io", "v1", "HTTPRoute", "httproutes")
HPA: Final = ResourceType("autoscaling", "v2", "HorizontalPodAutoscaler", "horizontalpodautoscalers")
VPA: Final = ResourceType("autoscaling.k8s.io", "v1", "VerticalPodAutoscaler", "verticalpodautoscalers")

REFERENCED: Final = (MARIADB, MEMCACHED, RABBITMQ, SECRET_STORE, CLUSTER_SECRET_STORE)
CREATED: Final = (DATABASE, USER, GRANT, PUSH_SECRET, CERTIFICATE, HTTP_ROUTE, HPA, VPA)
ACCESS: Final = (
    *(Access(kind.group, (kind.plural,), ("get",)) for kind in REFERENCED),
    *(Access(kind.group, (kind.plural,), ("get", "create", "patch", "delete")) for kind in CREATED),
    Access(VPA.group, (VPA.plural,), ("list",)),
)
