"""A real Keystone prepared for the delegation service, and shortcuts for administering it."""

import time
import uuid
from contextlib import contextmanager
from dataclasses import dataclass
from functools import cached_property
from importlib.resources import files

import requests
from tests.real.keystone import PASSWORD, keystone

SYSTEM = {"system": {"all": True}}
RENEW_AFTER = 30 * 60
KEYSTONE_CONF = "[auth]\nmethods = password,token,application_credential,ec2credential,mapped\n"


@dataclass
class User:
    """A user with roles on a project. Every user's password is PASSWORD."""

    cloud: Cloud
    id: str
    name: str
    domain_id: str
    project_id: str

    @cached_property
    def token(self):
        return self.login(self.scope)

    @property
    def scope(self):
        return {"project": {"id": self.project_id}}

    def login(self, scope):
        return self.cloud.login("password", {"user": {"id": self.id, "password": PASSWORD}}, scope)

    def assign(self, role, on=None, method="PUT"):
        on = on or f"projects/{self.project_id}"
        self.cloud.call(method, f"/{on}/users/{self.id}/roles/{self.cloud.roles[role]}")

    def unassign(self, role):
        self.assign(role, method="DELETE")

    def application_credential(self, **fields):
        """Return the ID of a new application credential, and a token for it."""
        body = {"application_credential": {"name": uuid.uuid4().hex, "secret": PASSWORD, **fields}}
        created = self.cloud.call("POST", f"/users/{self.id}/application_credentials", body, self.token)
        id = created["application_credential"]["id"]
        return id, self.cloud.login("application_credential", {"id": id, "secret": PASSWORD})

    def trust(self, trustee, **fields):
        trust = {"trustor_user_id": self.id, "trustee_user_id": trustee.id, "project_id": self.project_id}
        trust |= {"impersonation": True, "roles": [{"id": self.cloud.roles["member"]}], **fields}
        return self.cloud.call("POST", "/OS-TRUST/trusts", {"trust": trust}, self.token)["trust"]["id"]


class Cloud:
    """`account` is the service's project-scoped account. Tests share `alice` and `bob` and must not change them."""

    def __init__(self, server):
        self.server, self.url = server, server.url
        self._log_in_as_admin()
        for name in ("delegation_reader", "operator"):
            self.create("role", name=name)
        self.roles = {role["name"]: role["id"] for role in self.call("GET", "/roles")["roles"]}
        project_id = self.create("project", name="service")
        self.account = self.user("service", "delegation_reader", name="delegation", project_id=project_id)
        self.services = {type: self.create("service", type=type) for type in ("image", "compute", "volumev3")}

    def _log_in_as_admin(self):
        admin = {"user": {"name": "admin", "domain": {"id": "default"}, "password": PASSWORD}}
        self.admin_token = self.login("password", admin, {"project": {"name": "admin", "domain": {"id": "default"}}})
        self.system_token = self.login("password", admin, SYSTEM)
        self._logged_in_at = time.monotonic()

    def renew_old_tokens(self):
        """Keystone's tokens last one hour, and a test session can take longer."""
        if time.monotonic() - self._logged_in_at < RENEW_AFTER:
            return

        self._log_in_as_admin()
        for user in (self.account, self.alice, self.bob):
            user.token = user.login(user.scope)

    @cached_property
    def alice(self):
        return self.user("member", "operator")

    @cached_property
    def bob(self):
        return self.user("member")

    @property
    def authtoken_options(self):
        """`[keystone_authtoken]` for an API that validates tokens with the service's account."""
        return {
            "auth_type": "password",
            "auth_url": self.url,
            "user_id": self.account.id,
            "password": PASSWORD,
            "project_id": self.account.project_id,
            "www_authenticate_uri": self.url,
            "interface": "public",
        }

    def login(self, method, credentials, scope=None):
        auth = {"identity": {"methods": [method], method: credentials}, **({"scope": scope} if scope else {})}
        response = requests.post(f"{self.url}/auth/tokens?nocatalog", json={"auth": auth})
        assert response.status_code == 201, response.text
        return response.headers["X-Subject-Token"]

    def call(self, method, path, body=None, token=None, headers=None):
        headers = {"X-Auth-Token": token or self.admin_token, **(headers or {})}
        response = requests.request(method, self.url + path, json=body, headers=headers)
        assert response.ok, response.text
        return response.json() if response.content else None

    def create(self, kind, **fields):
        return self.call("POST", f"/{kind}s", {kind: {"name": uuid.uuid4().hex, **fields}})[kind]["id"]

    def update(self, kind, id, **fields):
        self.call("PATCH", f"/{kind}s/{id}", {kind: fields})

    def revoke(self, token):
        self.call("DELETE", "/auth/tokens", headers={"X-Subject-Token": token})

    def user(self, *roles, domain_id="default", project_id=None, name=None):
        name = name or uuid.uuid4().hex
        id = self.create("user", name=name, domain_id=domain_id, password=PASSWORD)
        user = User(self, id, name, domain_id, project_id or self.create("project", domain_id=domain_id))
        for role in roles:
            user.assign(role)
        return user


@contextmanager
def running_cloud(folder, conf="", packages=None):
    """`packages` selects an older release, which may lack the method `ec2credential`."""
    (folder / "etc").mkdir(parents=True, exist_ok=True)
    (folder / "etc" / "policy.yaml").write_text(
        (files("moorage.delegation.policy") / "keystone-reader.yaml").read_text()
    )
    with keystone(folder, conf=conf if packages else KEYSTONE_CONF + conf, packages=packages) as server:
        yield Cloud(server)
