"""The Kubernetes kinds that an OpenStack service consists of."""

from typing import Final

from moorage.core.meta import ResourceType

SECRET: Final = ResourceType("", "v1", "Secret", "secrets")
CONFIG_MAP: Final = ResourceType("", "v1", "ConfigMap", "configmaps")
SERVICE: Final = ResourceType("", "v1", "Service", "services")
POD: Final = ResourceType("", "v1", "Pod", "pods")
PVC: Final = ResourceType("", "v1", "PersistentVolumeClaim", "persistentvolumeclaims")
DEPLOYMENT: Final = ResourceType("apps", "v1", "Deployment", "deployments")
JOB: Final = ResourceType("batch", "v1", "Job", "jobs")
CRON_JOB: Final = ResourceType("batch", "v1", "CronJob", "cronjobs")
PDB: Final = ResourceType("policy", "v1", "PodDisruptionBudget", "poddisruptionbudgets")
NETWORK_POLICY: Final = ResourceType("networking.k8s.io", "v1", "NetworkPolicy", "networkpolicies")
OWNED: Final = (SECRET, CONFIG_MAP, SERVICE, PVC, DEPLOYMENT, JOB, CRON_JOB, PDB, NETWORK_POLICY)
"""The kinds of children. They are defined here because modules without I/O must not import `moorage.kube`."""
WITHOUT_DATA: Final = tuple(kind for kind in OWNED if kind != PVC)
