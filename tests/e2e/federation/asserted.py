"""Federated logins at a real Keystone without a provider: its Apache sets the claims that a test asks for."""

import uuid
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from tests.real.existing_cloud import ExistingCloud, Response, existing_cloud

from moorage.core.meta import JsonObject

CLIENT = "keystone"
_CLAIMS = ("iss", "aud", "sub", "groups")


@contextmanager
def asserting_cloud(folder: Path, release: int) -> Iterator[ExistingCloud]:
    with existing_cloud(folder, release=release, domain_configurations_from_database=True, start=False) as cloud:
        directives = [f"SetEnvIf Claim-{name} (.+) OIDC-{name}=$1\n" for name in _CLAIMS]
        (cloud.includes / "claims.conf").write_text("".join(directives))
        (cloud.settings / "ttl.conf").write_text("[federation]\ndefault_authorization_ttl = 720\n")
        cloud.start()
        yield cloud


@dataclass
class Provider:
    """A provider, mapping and domain of one name. The domain has the projects `lab` and `other`."""

    cloud: ExistingCloud
    name: str

    def create(self, rules: list[JsonObject], version: str) -> None:
        self.domain = self.add("domain", name=self.name)
        self.projects = {name: self.add("project", name=name, domain_id=self.domain) for name in ("lab", "other")}
        self.role_ids = {role["name"]: role["id"] for role in self.cloud.admin("GET", "/roles")["roles"]}

        provider = {"domain_id": self.domain, "enabled": True, "remote_ids": [self.issuer]}
        protocol = {"mapping_id": self.name, "remote_id_attribute": "OIDC-iss"}
        mapping = {"rules": rules, "schema_version": version}
        self.cloud.admin("PUT", self.path, {"identity_provider": provider})
        self.cloud.admin("PUT", f"/OS-FEDERATION/mappings/{self.name}", {"mapping": mapping})
        self.cloud.admin("PUT", f"{self.path}/protocols/mapped", {"protocol": protocol})

    @property
    def path(self) -> str:
        return f"/OS-FEDERATION/identity_providers/{self.name}"

    @property
    def issuer(self) -> str:
        return f"https://127.0.0.1:1/{self.name}"

    def add(self, kind: str, **fields: object) -> str:
        return self.cloud.admin("POST", f"/{kind}s", {kind: fields})[kind]["id"]

    def assignment(self, actor: str, role: str, project: str) -> str:
        return f"/projects/{self.projects[project]}/{actor}/roles/{self.role_ids[role]}"

    def login(self, user: str, groups: str = "") -> Response:
        values = zip(_CLAIMS, (self.issuer, CLIENT, user, groups), strict=True)
        headers = {f"Claim-{name}": value for name, value in values}
        return self.cloud.request("GET", f"{self.path}/protocols/mapped/auth", headers=headers)

    def scoped(self, login: Response, project: str = "lab") -> Response:
        identity = {"methods": ["token"], "token": {"id": login.token}}
        scope = {"project": {"id": self.projects[project]}}
        return self.cloud.request("POST", "/auth/tokens", {"auth": {"identity": identity, "scope": scope}})

    def new_credential(self, login: Response) -> JsonObject:
        path = f"/{user_of(login)}/application_credentials"
        body = {"application_credential": {"name": uuid.uuid4().hex}}
        created = self.cloud.request("POST", path, body, {"X-Auth-Token": self.scoped(login).token})
        return {name: created.body["application_credential"][name] for name in ("id", "secret")}

    def use(self, credential: JsonObject) -> Response:
        identity = {"methods": ["application_credential"], "application_credential": credential}
        return self.cloud.request("POST", "/auth/tokens", {"auth": {"identity": identity}})


def user_of(login: Response) -> str:
    return f"users/{login.body['token']['user']['id']}"


def roles_of(response: Response) -> set[str]:
    """A refused request has no roles."""
    assert response.status in (200, 201, 401, 404), response.body
    return {role["name"] for role in response.body.get("token", {}).get("roles", ())}
