"""A user who logs in to a real Keystone by single sign-on. Request headers stand in for Apache's assertion."""

import sqlite3
import uuid
from contextlib import closing

import requests
from tests.real.delegation.cloud import User
from tests.real.keystone import PASSWORD
from tests.real.login import login_body

TTL_MINUTES = 720
RULE = {
    "remote": [{"type": "HTTP_X_NAME"}, {"type": "HTTP_X_GROUPS"}],
    "local": [{"user": {"name": "{0}"}}, {"group_ids": "{1}"}],
}
WITHOUT_GROUPS = {"remote": RULE["remote"][:1], "local": RULE["local"][:1]}


class FederatedUser(User):
    """Has `member` on their project only through the mapped group `group_id`, by the assignment `group_role`."""

    def __init__(self, cloud, *, inherit_from=None):
        domain_id = cloud.create("domain")
        parent_id = cloud.create("project", domain_id=domain_id)
        project_id = cloud.create("project", domain_id=domain_id, parent_id=parent_id)
        super().__init__(cloud, "", uuid.uuid4().hex, domain_id, project_id)

        self.group_id = cloud.create("group", domain_id=domain_id)
        role = f"groups/{self.group_id}/roles/{cloud.roles['member']}"
        self.group_role = {
            None: f"/projects/{project_id}/{role}",
            "parent": f"/OS-INHERIT/projects/{parent_id}/{role}/inherited_to_projects",
            "domain": f"/OS-INHERIT/domains/{domain_id}/{role}/inherited_to_projects",
        }[inherit_from]
        cloud.call("PUT", self.group_role)

        self._provider = f"/OS-FEDERATION/identity_providers/{self.name}"
        provider = {"enabled": True, "domain_id": domain_id, "authorization_ttl": TTL_MINUTES}
        cloud.call("PUT", self._provider, {"identity_provider": provider})
        cloud.call("PUT", f"/OS-FEDERATION/mappings/{self.name}", {"mapping": {"rules": [RULE, WITHOUT_GROUPS]}})
        cloud.call("PUT", f"{self._provider}/protocols/mapped", {"protocol": {"mapping_id": self.name}})

        self.token = cloud.login("token", {"id": self.sign_on(self.group_id)}, self.scope)

    def sign_on(self, group_id=None):
        headers = {"X-Name": self.name, "X-Groups": group_id}
        response = requests.post(f"{self.cloud.url}{self._provider}/protocols/mapped/auth", headers=headers)
        assert response.status_code == 201, response.text

        self.id = response.json()["token"]["user"]["id"]
        return response.headers["X-Subject-Token"]

    def stay_away(self):
        """Move the last login back by 13 hours."""
        with closing(sqlite3.connect(self.cloud.server.folder / "state/keystone.db")) as database, database:
            database.execute(
                "UPDATE expiring_user_group_membership SET last_verified = datetime('now', '-13 hours') WHERE user_id = ?",
                (self.id,),
            )
        self.expire_cache()

    def come_back(self):
        self.sign_on(self.group_id)
        self.expire_cache()

    def expire_cache(self):
        """Any new assignment empties Keystone's cache of them, which otherwise lasts ten minutes."""
        self.cloud.account.assign("service")


def trust_works(trustee, trust_id):
    body = login_body(trustee.id, PASSWORD, domain=None, scope={"OS-TRUST:trust": {"id": trust_id}})
    return requests.post(f"{trustee.cloud.url}/auth/tokens?nocatalog", json=body).ok
