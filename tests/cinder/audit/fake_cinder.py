"""An in-memory Cinder behind the fake Keystone, for what a real one makes slow or hard to arrange."""

import json
import uuid
from datetime import UTC, datetime, timedelta

from tests.fakes.keystone.permissive import FakeKeystone, error

PREFIX = "/volume"
PROJECT = "project-id"
POOL = "cinder@a#a"
TYPE = {"id": "type-id", "name": "fast", "extra_specs": {"volume_backend_name": "a"}}
YESTERDAY = (datetime.now(UTC) - timedelta(days=1)).replace(tzinfo=None).isoformat()


def volume_id(number):
    return str(uuid.UUID(int=number))


class FakeCinder(FakeKeystone):
    """It has `count` healthy volumes, with the fields in `changed` by number."""

    def __init__(self, count=3, page_size=1000):
        super().__init__()
        self.count = count
        self.page_size = page_size
        self.changed = {}
        self.deleted_markers = set()
        self.is_admin = True
        self.capabilities = {"a": {}}
        """Further capabilities, by backend."""
        self.encryption = {}
        self.images = {}
        self.backups = []
        """As a patched backup service lists them."""
        self.lists_backups = True
        self.types = [TYPE]
        self.details = {"snapshots": [], "backups": []}
        self.unlisted_projects = set()
        self.catalog_type = "volumev3"
        self.services = [
            {"binary": binary, "host": host, "state": "up", "status": "enabled", "zone": "nova"}
            for binary, host in (("cinder-scheduler", "cinder"), ("cinder-volume", "cinder@a"))
        ]

    def _log_in(self, path, headers, body):
        status, response = super()._log_in(path, headers, body)
        endpoint = {"id": "1", "interface": "public", "region_id": "one", "url": self.url + PREFIX}
        response["token"]["catalog"] = [{"id": "1", "type": self.catalog_type, "endpoints": [endpoint]}]
        return status, response

    def _read(self, path, query):
        if path == "/projects":
            return 200, {"projects": [{"id": PROJECT}]}
        if path.startswith("/projects/"):
            exists = path.removeprefix("/projects/") in self.unlisted_projects
            return (200, {"project": {}}) if exists else error(404)

        path = path.removeprefix(PREFIX)
        if path == "/volumes/detail":
            return self._volumes(query)
        if path.startswith("/volumes/"):
            return 200, {"volume": self._volume(uuid.UUID(path.rpartition("/")[2]).int)}

        if query.get("host") == "moorage-backups" and not self.lists_backups:
            return 404, {"itemNotFound": {"code": 404, "message": "no such service"}}
        if path == "/manageable_volumes/detail":
            return 200, {"manageable-volumes": self._images(query)}

        capacity = {"total_capacity_gb": 10**7, "free_capacity_gb": 10**7}
        pools = [
            {"name": f"cinder@{name}#{name}", "capabilities": {"volume_backend_name": name, **capacity, **more}}
            for name, more in self.capabilities.items()
        ]
        return 200, {
            "/os-services": {"services": self.services},
            "/scheduler-stats/get_pools": {"pools": pools},
            "/types": {"volume_types": self.types},
            **{f"/{kind}/detail": {kind: items} for kind, items in self.details.items()},
            f"/types/{TYPE['id']}/encryption": self.encryption,
            "/types/default": {"volume_type": TYPE},
            "/backups": {"backups": [{"id": item["cinder_id"]} for item in self.backups[:1]]},
            "/messages": {"messages": []},
        }[path]

    def _images(self, query):
        host = query.get("host") or query["cluster"]
        images = self.backups if host == "moorage-backups" else self.images[host.partition("@")[2]]
        references = [image["reference"] for image in images]
        first = references.index(json.loads(query["marker"])) + 1 if "marker" in query else 0
        return images[first : first + self.page_size]

    def _volumes(self, query):
        if query.get("marker") in self.deleted_markers:
            return 404, {"itemNotFound": {"code": 404, "message": "no such volume"}}

        first = uuid.UUID(query["marker"]).int + 1 if "marker" in query else 0
        limit = int(query.get("limit", self.page_size))
        page = [self._volume(number) for number in range(first, min(first + limit, self.count))]
        page = [volume for volume in page if volume["name"] == query.get("name", volume["name"])]

        links = {"volumes_links": [{"rel": "next", "href": "unused"}]} if len(page) == limit else {}
        return 200, {"volumes": page, **links}

    def _volume(self, number):
        id = volume_id(number)
        volume = {
            "id": id,
            "name": f"pvc-{id}",
            "status": "in-use",
            "size": 10,
            "encrypted": False,
            "source_volid": None,
            "availability_zone": "nova",
            "created_at": YESTERDAY,
            "updated_at": YESTERDAY,
            "volume_type": TYPE["name"],
            "volume_type_id": TYPE["id"],
            "metadata": {f"csi.storage.k8s.io/key-{key}": id for key in range(4)},
            "attachments": [dict.fromkeys(("id", "attachment_id", "volume_id", "server_id", "host_name"), id)],
            "links": [{"rel": rel, "href": f"{self.url}/volumes/{id}"} for rel in ("self", "bookmark")],
        }
        if self.is_admin:
            volume |= {"os-vol-host-attr:host": POOL, "migration_status": None, "os-vol-mig-status-attr:name_id": None}
            volume["os-vol-tenant-attr:tenant_id"] = PROJECT
        return volume | self.changed.get(number, {})
