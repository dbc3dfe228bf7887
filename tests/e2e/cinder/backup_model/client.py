"""A client of Cinder's API. Unlike the `openstack` command, it takes no second to start."""

import yaml
from keystoneauth1.identity import Password
from keystoneauth1.session import Session
from tests.real.process import poll
from tests.real.volumes import CLOUD

GONE = "gone"
TENANT = "tenant"
PROJECTS = (TENANT, "admin")


class Refused(Exception):
    pass


class Failed(AssertionError):
    pass


def add_tenant(deployment):
    deployment.openstack("project", "create", TENANT)
    deployment.openstack("role", "add", "--project", TENANT, "--user", "admin", "admin")

    deployment.openstack("quota", "set", "--volumes", "-1", "--snapshots", "-1", "--backups", "-1", TENANT)


class Client:
    """The administrator, logged in to `project`. A `kind` is volume, snapshot or backup."""

    def __init__(self, deployment, project):
        cloud = yaml.safe_load((deployment.openstack.client.folder / "clouds.yaml").read_text())["clouds"][CLOUD]
        cloud["auth"]["project_name"] = project

        self.session = Session(Password(**cloud["auth"]), timeout=120)
        self.url = cloud["block_storage_endpoint_override"].rstrip("/")

    def call(self, method, path, body=None):
        """Return the response's body, or None if there is none or the path is not found."""
        headers = {"OpenStack-API-Version": "volume 3.68"}
        response = self.session.request(self.url + path, method, json=body, headers=headers, raise_exc=False)
        if response.status_code == 400:
            raise Refused(response.text)
        if response.status_code == 404 and method == "GET":
            return None
        if not response.ok:
            raise Failed(response.text)

        return response.json() if response.content else None

    def create(self, kind, **fields):
        return self.call("POST", f"/{kind}s", {kind: fields})[kind]["id"]

    def restore(self, backup, volume):
        self.call("POST", f"/backups/{backup}/restore", {"restore": {"volume_id": volume}})

    def act(self, volume, action, **fields):
        return self.call("POST", f"/volumes/{volume}/action", {action: fields})

    def format_for_hypervisor(self, volume):
        """Return the format in which Nova would open an encrypted volume, or None if it gets no connection."""
        try:
            data = self.act(volume, "os-initialize_connection", connector={})["connection_info"]["data"]
        except (Refused, Failed):
            return None

        self.act(volume, "os-terminate_connection", connector={})
        return "qcow2" if data.get("format") == "qcow2" else "luks"

    def messages(self, volume):
        return [item["user_message"] for item in self.call("GET", f"/messages?resource_uuid={volume}")["messages"]]

    def list(self, kind):
        """Those of every project. The newest comes first."""
        return self.call("GET", f"/{kind}s/detail?all_tenants=1")[f"{kind}s"]

    def show(self, kind, id):
        found = self.call("GET", f"/{kind}s/{id}")
        return found[kind] if found else {"status": GONE}

    def has_settled(self, kind, id):
        return self.show(kind, id)["status"].startswith(("available", "error", GONE))

    def outcome(self, kind, id, limit=300):
        poll(lambda: self.has_settled(kind, id), what=f"{kind} {id} settles", limit=limit, interval=1)
        return self.show(kind, id)["status"]
