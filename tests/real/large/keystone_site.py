"""Manifests for the large cloud's Keystone, and a folder in which commands run against it."""

import os
import shlex
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from pathlib import Path

import yaml
from tests.keystone.plan import clouds
from tests.real.cloud_in_use import ENDPOINTS, ISSUER
from tests.real.directory import CORP, CORP_PASSWORD, CORP_READER
from tests.real.existing_cloud import CLOUD
from tests.real.large.cost import Measured, measured
from tests.real.large.keystone import GROUPS, PEOPLE, LargeKeystone
from tests.real.large.keystone_truth import PROVIDER

from moorage.apiserver.patch import merge_patch
from moorage.core.meta import JsonObject
from moorage.demo.runner import MOORAGE
from moorage.keystone.types.backend import ADOPT

STATE = "-f cloud.yaml --state state.json"
PLAN_HAS_CHANGES = 4


def group(name: str, role: str, *projects: str) -> JsonObject:
    roles = [{"role": role, "project": {"name": project, "domainName": "Default"}} for project in projects]
    return {"name": name, "roleAssignments": roles}


@dataclass
class Site:
    large: LargeKeystone
    folder: Path
    environment: Mapping[str, str] = field(default_factory=lambda: os.environ)

    def moorage(self, arguments: str, status: int = 0) -> Measured:
        inherited = {name: value for name, value in self.environment.items() if not name.startswith("OS_")}
        variables = {
            "OS_CLOUD": CLOUD,
            "OS_CLIENT_CONFIG_FILE": str(self.large.cloud.clouds_yaml),
            "KUBECONFIG": str(self.folder / "data/kubeconfig"),
        }
        return measured([*MOORAGE, *shlex.split(arguments)], self.folder, inherited | variables, status)

    def declare(self, *backends: JsonObject) -> None:
        """Write cloud.yaml, with the ExternalKeystone and its Secrets."""
        keystone, bind, client = clouds.prerequisites(self.large.cloud.url, password=CORP_PASSWORD)
        bind["stringData"]["username"] = CORP_READER
        admin = merge_patch(client, {"metadata": {"name": "admin"}})
        admin["stringData"] = {"password": self.large.cloud.password}

        (self.folder / "cloud.yaml").write_text(yaml.safe_dump_all([keystone, bind, client, admin, *backends]))

    def directory_backend(self, name: str, groups: Iterable[JsonObject], **users: str) -> JsonObject:
        """A backend that attaches the directory to a new domain, which is deleted with it."""
        ldap = {"url": self.large.directory.url, "suffix": CORP, "groups": {"treeDN": GROUPS, "nameAttribute": "cn"}}
        spec = {"domain": {"deletionPolicy": "Delete"}, "ldap": ldap, "groups": list(groups)}
        return merge_patch(clouds.ldap(name, **{"treeDN": PEOPLE, "filter": None, **users}), {"spec": spec})

    def provider_backend(self) -> JsonObject:
        """A backend that adopts the identity provider, its rules and its departments as they are."""
        truth = self.large.truth
        rules = yaml.safe_load(yaml.safe_dump(truth.rules).replace("any_one_of", "anyOneOf"))
        groups = [
            group(name, "reader", project) for name, project in zip(truth.departments, truth.projects, strict=False)
        ]
        spec = {
            "domain": {"mode": "Adopt"},
            "oidc": {
                "issuer": ISSUER,
                "endpoints": ENDPOINTS,
                "identityProviderName": PROVIDER,
                "protocolID": "openid",
            },
            "mappings": rules,
            "mappingSchemaVersion": "1.0",
            "groups": groups,
        }
        return merge_patch(clouds.oidc(PROVIDER), {"metadata": {"annotations": {ADOPT: "true"}}, "spec": spec})
