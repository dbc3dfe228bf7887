"""Find the volumes, snapshots and backups of deleted projects. Keystone deletes a project without asking Cinder."""

from collections.abc import Iterator, Mapping
from typing import Final
from urllib.parse import quote

from moorage.core.meta import JsonObject
from moorage.openstack.audit.findings import Finding, Repair
from moorage.openstack.clouds.cloud_session import CloudSession, json_of
from moorage.openstack.identity.errors import NotFound
from moorage.openstack.identity.judging import content_of
from moorage.openstack.identity.paging import read_list

from . import findings
from .collect import ALL_PROJECTS, Collector
from .snapshot import Snapshot

PART: Final = "projects"
_OWNER_FIELDS: Final = {
    "snapshots": "os-extended-snapshot-attributes:project_id",
    "backups": "os-backup-project-attr:project_id",
}


class _Keystone(CloudSession):
    def get(self, path: str, query: Mapping[str, str]) -> JsonObject:
        response = self._send_with_token("GET", path, params=query)
        return content_of("GET", path, response.status_code, json_of(response), self._secrets_of(response))

    def is_deleted(self, project: str) -> bool:
        try:
            self.get(f"/projects/{quote(project, safe='')}", {})
        except NotFound:
            return True
        return False


def read_projects(collector: Collector) -> None:
    """Count the snapshots and backups of each project, and ask Keystone which of the owners it no longer has."""
    snapshot = collector.snapshot
    if snapshot.usage is None:
        return

    with collector.reading(PART):
        for kind, owner_field in _OWNER_FIELDS.items():
            for item in collector.api.items(f"/{kind}/detail", kind, ALL_PROJECTS | {"sort": "id"}):
                snapshot.count_owned(item.get(owner_field), kind)

        if snapshot.owned:
            # The list can be truncated, or limited to one domain, so it only saves requests.
            keystone = _Keystone(collector.api.region)
            listed = {item["id"] for item in read_list(keystone.get, "/projects", "projects", {}).items}
            snapshot.deleted_projects = [*filter(keystone.is_deleted, sorted(snapshot.owned.keys() - listed))]


def abandoned_data(snapshot: Snapshot) -> Iterator[Finding]:
    for project in snapshot.deleted_projects:
        counts = snapshot.owned[project]
        left = ", ".join(f"{count} {kind if count > 1 else kind.removesuffix('s')}" for kind, count in counts.items())
        advice = (
            "Find the data with `openstack volume list --all-projects --long`, and `volume show`. Transfer what someone"
            " still needs to another project, and delete the rest"
        )
        yield findings.PROJECT_DELETED.found(
            f"project {project}", f"Keystone no longer has it, but it owns {left}", Repair(advice)
        )
