"""The audit's fake Keystone with users, groups and filtered assignments. It also serves grants and stacks."""

import hashlib
import json

from tests.fakes.keystone.permissive import DEFAULT, FakeKeystone, error

EC2_SECRET = "ec2-xyzzy"


class FakeCloud(FakeKeystone):
    """The caller is `admin`, whose account exists only if a test adds it."""

    def __init__(self):
        super().__init__()
        self.read_only = set()
        self.has_system_role = True
        self.system_refusal = error(401)
        self.records = []
        """Directory users who logged in before they were deleted."""

    @property
    def writes(self):
        return [request for request in self.requests if request.startswith(("PATCH", "DELETE", "PUT"))]

    def add(self, collection, id, **fields):
        self.objects[f"/{collection}/{id}"] = {"id": id, **fields}
        return id

    def add_user(self, name, source="local", **fields):
        id = f"{len(self.objects):032x}" if source == "local" else f"{len(self.objects):064x}"
        if source == "directory":
            self.read_only.add(f"/users/{id}")
        if source == "federated":
            fields["federated"] = [{"idp_id": "acme"}]
        return self.add("users", id, **{"name": name, "domain_id": "default", "enabled": True} | fields)

    def join(self, user, group):
        self.add(f"users/{user}/groups", group, name=group)
        self.add(f"groups/{group}/users", user)

    def assign(self, id, role, project="", actor="user"):
        """Without a project, the role is on the system."""
        scope = {"system": {"all": True}}
        parent = "system"
        if project:
            scope = {"project": self.objects.setdefault(f"/projects/{project}", {"id": project, "name": project})}
            parent = f"projects/{project}"

        assignment = {actor: {"id": id}, "role": {"id": f"{role}-id", "name": role}, "scope": scope}
        self.objects[f"/{parent}/{actor}s/{id}/roles/{role}-id"] = assignment

    def add_access(self, user):
        self.assign(user, "member", "lab")
        self.add(f"users/{user}/application_credentials", "ci", name="ci", project_id="lab", roles=[])
        self.add("OS-OAUTH1/consumers", "app")
        self.add(f"users/{user}/OS-OAUTH1/access_tokens", "oauth", consumer_id="app", project_id="lab")
        self.add_ec2(user, user)
        self.add_trust(user, "heat")

    def add_ec2(self, user, access, trust_id=None):
        blob = json.dumps({"access": access, "secret": EC2_SECRET, "trust_id": trust_id})
        id = hashlib.sha256(access.encode()).hexdigest()
        return self.add("credentials", id, user_id=user, type="ec2", project_id="lab", blob=blob)

    def add_trust(self, trustor, trustee, **fields):
        fields |= {"trustor_user_id": trustor, "trustee_user_id": trustee, "project_id": "lab", "impersonation": True}
        return self.add("OS-TRUST/trusts", f"trust-{len(self.objects)}", **fields)

    def add_grant(self, grantor, type, name):
        self.add("services", "delegation", type="delegation")
        grantee = {"grantee": {"type": type, "user_id": name}, "grantee_type": type, "grantee_name": name}
        fields = {
            "target": {"project_id": "lab"},
            "roles": [],
            "enabled": True,
            "description": None,
            "expires_at": None,
        }
        return self.add("v4/service-grants", f"to-{name}", grantor_user_id=grantor, **grantee, **fields)

    def add_stack(self, name, owner, project="lab"):
        self.add("services", "heat", type="orchestration")
        self.add(
            "stacks", name, stack_name=name, stack_owner=owner, project=project, tenant=project, show_hidden="true"
        )

    def respond(self, method, path, query, headers, body):
        if method == "PATCH" and path in self.read_only:
            self.requests.append(f"{method} {path}")
            return error(403)
        return super().respond(method, path, query, headers, body)

    def _read(self, path, query):
        parts = path.split("/")[1:]
        if parts[0] in ("users", "domains") and len(parts) == 2 and path not in self.objects:
            return error(404)
        if path == "/users" and "domain_id" not in query:
            status, page = super()._read(path, query)
            return status, page | {"users": page["users"] + self.records}
        if parts[-1] == "OS-EC2":
            status, page = super()._read("/credentials", {"user_id": parts[1], "type": "ec2"})
            keys = [
                json.loads(item["blob"]) | {"user_id": parts[1], "tenant_id": "lab"} for item in page["credentials"]
            ]
            return status, page | {"credentials": keys}
        if parts[-1] == "service-grants":
            return 200, {"service_grants": super()._read(path, query)[1]["service-grants"], "links": {"next": None}}
        if path == "/role_assignments":
            return 200, {"role_assignments": self._assignments(query)}
        return super()._read(path, query)

    def _assignments(self, query):
        found = [item for item in self.objects.values() if "scope" in item]
        for key in ("user", "group", "role"):
            if id := query.get(f"{key}.id"):
                found = [item for item in found if item.get(key, {}).get("id") == id]
        return found

    def _log_in(self, path, headers, body):
        [scope] = body["auth"]["scope"]
        if scope == "system" and not self.has_system_role:
            return self.system_refusal

        endpoints = [{"interface": "public", "url": self.url}]
        token = {
            "user": {"id": "admin", "name": "admin", "domain": DEFAULT},
            scope: body["auth"]["scope"][scope],
            "roles": [{"id": "admin-id", "name": "admin"}],
            "methods": ["password"],
            "expires_at": "2999-01-01T00:00:00Z",
            "catalog": [{"type": type, "endpoints": endpoints} for type in ("delegation", "orchestration")],
        }
        return 201, {"token": token}
