"""Describe an OpenStack service to the shared manifest builders."""

import base64
from collections.abc import Mapping
from dataclasses import dataclass

from moorage.core.meta import JsonObject, Ref, ResourceType, owner_reference

from .kinds import SECRET
from .types import Database, Image, Jobs


@dataclass(frozen=True, slots=True)
class ServiceProfile:
    """The constants that distinguish one OpenStack service from another.

    Args:
        name: the lowercase project name, from which paths, labels and the management command are derived.
        health_path: an API path that responds without authentication.
        db_sync: the management command's arguments for migrating the schema.
        preload_module: a module to import once, before uWSGI forks its workers.
        major_of_2023_1: the service's major version in OpenStack 2023.1.
        base_mib: the measured memory of uWSGI without its workers.
        worker_mib: the measured memory of each uWSGI worker after light use.
        preload_mib: what the master needs in addition when it preloads for several workers.
        database_check_path: a path whose 404 shows the operator that the database works.
        write_check_path: the same for writes. The operator sends DELETE, with an ID after this prefix.
        oldest_table: a table of the service's first schema, whose `id` column is text.
    """

    name: str
    port: int
    uid: int
    wsgi_module: str
    health_path: str
    db_sync: tuple[str, ...]
    preload_module: str | None = None
    major_of_2023_1: int = 0
    base_mib: int = 0
    worker_mib: int = 0
    preload_mib: int = 0
    database_check_path: str = ""
    write_check_path: str = ""
    oldest_table: str = ""

    @property
    def config_dir(self) -> str:
        return f"/etc/{self.name}/{self.name}.conf.d/"

    @property
    def state_dir(self) -> str:
        return f"/var/lib/{self.name}"

    @property
    def manage_command(self) -> str:
        return f"{self.name}-manage"

    def selector(self, instance: str, component: str | None = None) -> dict[str, str]:
        """Select the pods of one component, or all pods of the instance, including those of Jobs."""
        labels = {"app.kubernetes.io/name": self.name, "app.kubernetes.io/instance": instance}
        return {**labels, "app.kubernetes.io/component": component} if component else labels

    @property
    def common_labels(self) -> dict[str, str]:
        """The labels that the children of all instances share."""
        return {"app.kubernetes.io/name": self.name, "app.kubernetes.io/managed-by": f"{self.name}-operator"}

    def labels(self, instance: str) -> dict[str, str]:
        return {**self.selector(instance), **self.common_labels}


@dataclass(frozen=True, slots=True)
class ServiceInstance:
    """The settings that all workloads of one declared service share. `owner` is its custom resource."""

    profile: ServiceProfile
    owner: Ref
    image: Image
    database: Database
    jobs: Jobs | None = None

    @property
    def name(self) -> str:
        return self.owner.key.name

    @property
    def labels(self) -> dict[str, str]:
        return self.profile.labels(self.name)

    def selector(self, component: str | None = None) -> dict[str, str]:
        return self.profile.selector(self.name, component)

    def child(self, resource: ResourceType, suffix: str = "") -> JsonObject:
        """Start the manifest of a child named `<name>-<suffix>`, or `<name>` without a suffix."""
        return {
            "apiVersion": resource.api_version,
            "kind": resource.kind,
            "metadata": {
                "name": f"{self.name}-{suffix}" if suffix else self.name,
                "namespace": self.owner.key.namespace,
                "labels": self.labels,
                "ownerReferences": [owner_reference(self.owner)],
            },
        }

    def secret(self, suffix: str, data: Mapping[str, str]) -> JsonObject:
        encoded = {key: base64.b64encode(data[key].encode()).decode() for key in sorted(data)}
        return {**self.child(SECRET, suffix), "type": "Opaque", "data": encoded}
