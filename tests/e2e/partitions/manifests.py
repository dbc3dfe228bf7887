"""One history's Kubernetes namespace, and the manifests that declare its access."""

from tests.e2e.partitions.access import BACKEND, CLIENT, GROUP, MEMBERS, OPTIONAL_RIGHTS, USER, Edit, Resource
from tests.fakes.pocketid.fake import API_KEY
from tests.real.keystone import PASSWORD

_KEYSTONE, _POCKET_ID = "keystone.openstack.c5c3.io/v1alpha1", "pocketid.internal/v1alpha1"
_CLOUD, _INSTANCE = Resource("ExternalKeystone", "cloud"), Resource("PocketIDInstance", "main")
_API_VERSIONS = {
    _CLOUD.kind: _KEYSTONE,
    BACKEND: _KEYSTONE,
    _INSTANCE.kind: _POCKET_ID,
    USER: _POCKET_ID,
    GROUP: _POCKET_ID,
    CLIENT: _POCKET_ID,
}


class Namespace:
    """Its name is also that of its project in Keystone, and the prefix of its domains and identity providers."""

    def __init__(self, servers, name, provider_url):
        self.name = name
        self._request = servers.kubernetes
        self._provider_url = provider_url

    def create(self, keystone_url, pocket_id_url):
        self._request("POST", "/api/v1/namespaces", {"metadata": {"name": self.name}})
        self._allow_leader_election()

        values = {"password": PASSWORD, "clientSecret": "example", "apiKey": API_KEY}
        secret = {"metadata": {"name": "credentials"}, "stringData": values}
        self._request("POST", f"/api/v1/namespaces/{self.name}/secrets", secret)

        credential = {"passwordSecretRef": {"name": "credentials"}}
        self._create(_CLOUD, {"authURL": keystone_url, "publicEndpoint": keystone_url, "adminCredential": credential})

        api_key = {"name": "credentials", "key": "apiKey"}
        self._create(_INSTANCE, {"external": {"url": pocket_id_url, "apiKeySecretRef": api_key}})

    def apply(self, edit: Edit):
        path = f"{self._path(edit.resource.kind)}/{edit.resource.name}"
        if not edit.before:
            self._create(edit.resource, self._spec(edit.resource, edit.after))
        elif edit.after:
            self._request("PATCH", path, {"spec": self._spec(edit.resource, edit.after)})
        else:
            self._request("DELETE", path)

    def unready(self):
        """Describe each resource that is being deleted, or whose current generation is not Ready."""
        items = [item for kind in _API_VERSIONS for item in self._request("GET", self._path(kind))["items"]]
        return tuple(problem for problem in map(_readiness_problem, items) if problem)

    def _allow_leader_election(self):
        """Copy the operator's Role from `moorage-system`, because each history has its own Lease."""
        rbac = "/apis/rbac.authorization.k8s.io/v1/namespaces"
        for plural in ("roles", "rolebindings"):
            for item in self._request("GET", f"{rbac}/moorage-system/{plural}")["items"]:
                self._request(
                    "POST", f"{rbac}/{self.name}/{plural}", item | {"metadata": {"name": item["metadata"]["name"]}}
                )

    def _path(self, kind):
        return f"/apis/{_API_VERSIONS[kind]}/namespaces/{self.name}/{kind.lower()}s"

    def _create(self, resource, spec):
        header = {"apiVersion": _API_VERSIONS[resource.kind], "kind": resource.kind}
        self._request("POST", self._path(resource.kind), header | {"metadata": {"name": resource.name}, "spec": spec})

    def _spec(self, resource, rights):
        if resource.kind == BACKEND:
            return self._backend_spec(f"{self.name}-{resource.name}", rights)
        if resource.kind == USER:
            return {"admin": "admin" in rights, "disabled": "enabled" not in rights, "deletionPolicy": "Delete"}
        if resource.kind == GROUP:
            users = {"userRefs": [{"name": name} for name in MEMBERS if name in rights]}
            return {"users": users, "deletionPolicy": "Delete"}  # a group whose creation was unanswered is adopted
        return {"callbackUrls": ["https://127.0.0.1/callback"], "logo": {"autoGenerate": False}}

    def _backend_spec(self, domain, rights):
        project = {"name": self.name, "domainName": "Default"}
        roles = [{"role": role, "project": project} for role in OPTIONAL_RIGHTS[BACKEND] if role in rights]
        local = [{"user": {"name": "{0}"}}, {"group": {"name": "ops", "domain": {"name": domain}}}]
        paths = {"authorizationEndpoint": "auth", "tokenEndpoint": "token", "jwksURI": "keys"}

        return {
            "keystoneRef": {"kind": _CLOUD.kind, "name": _CLOUD.name},
            "domain": {"name": domain, "deletionPolicy": "Delete"},
            "type": "OIDC",
            "oidc": {
                "identityProviderName": domain,
                "issuer": f"{self._provider_url}/{domain}",
                "clientID": "keystone",
                "clientSecretRef": {"name": "credentials"},
                "endpoints": {name: f"{self._provider_url}/{path}" for name, path in paths.items()},
            },
            "mappings": [{"remote": [{"type": "OIDC-sub"}], "local": local}],
            "groups": [{"name": "ops", "roleAssignments": roles}],
        }


def _readiness_problem(item):
    metadata = item["metadata"]
    conditions = item.get("status", {}).get("conditions", ())
    ready = next((condition for condition in conditions if condition["type"] == "Ready"), {})

    name = Resource(item["kind"], metadata["name"])
    cause = f"{ready.get('reason')}: {ready.get('message')}"
    if "deletionTimestamp" in metadata:
        return f"{name} is still being deleted ({cause})"
    if (ready.get("status"), ready.get("observedGeneration")) != ("True", metadata["generation"]):
        return f"{name} is not Ready ({cause})"
    return ""
