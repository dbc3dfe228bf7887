"""`make demo EXISTING=1`: adopt the directory and the provider of a Keystone that is in use, and release them again.

Its users log in throughout. KEEP=1 stops before the release, leaves everything running and prints how to use it.
"""

from __future__ import annotations

import contextlib
import os
import sys
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

import yaml

sys.path.insert(0, str(Path(__file__).resolve().parent.parent))

from tests.real.cloud_in_use import CLIENT_ID, ENDPOINTS, ISSUER, USER_FILTER, CloudInUse, cloud_in_use, cloud_objects
from tests.real.directory import CORP_PASSWORD
from tests.real.existing_cloud import CLOUD, ExistingCloud
from tests.real.process import poll
from tools.demo_steps import Commands, expect, log, run_demo

from moorage.apiserver.patch import merge_patch
from moorage.core.meta import JsonObject
from moorage.keystone.types.backend import ADOPT, ADOPT_CONFIG

BACKEND = "KeystoneIdentityBackend/corp -n openstack"
PLAN = f"plan manifests --os-cloud {CLOUD}"
PLAN_WITH_CLUSTER = f"{PLAN} --kubeconfig data/kubeconfig"
EXPECTED_FINDINGS = ("provider-accepts-any-issuer", "rule-group-missing", "rule-trusts-headers", "mapping-unused")
SECONDS_BETWEEN_LOGINS = 0.2


@dataclass
class Demo(Commands):
    cloud: ExistingCloud

    @property
    def variables(self) -> dict[str, str]:
        return super().variables | {"OS_CLIENT_CONFIG_FILE": str(self.cloud.clouds_yaml)}

    def add_misconfigurations(self) -> None:
        log("Add misconfigurations that Keystone silently accepts")
        local = [{"user": {"name": "{0}"}, "group": {"name": "renamed", "domain": {"name": "Default"}}}]
        mapping = {"mapping": {"rules": [{"remote": [{"type": "HTTP_OIDC_SUB"}], "local": local}]}}
        for name in ("legacy", "forgotten"):
            self.cloud.admin("PUT", f"/OS-FEDERATION/mappings/{name}", mapping)
        provider = "/OS-FEDERATION/identity_providers/legacy"
        self.cloud.admin("PUT", provider, {"identity_provider": {"enabled": True}})
        self.cloud.admin("PUT", f"{provider}/protocols/mapped", {"protocol": {"mapping_id": "legacy"}})

    def audit(self) -> None:
        log("Audit it, with only clouds.yaml")
        report = self.show(f"keystone audit --os-cloud {CLOUD} --out manifests --keystone cloud", status=1)
        expect(
            all(finding in report for finding in EXPECTED_FINDINGS), f"the audit names {', '.join(EXPECTED_FINDINGS)}"
        )

    def edit(self, file: str, patch: JsonObject) -> None:
        """Change the last document of one of the audit's files."""
        path = self.folder / "manifests" / file
        *others, last = yaml.safe_load_all(path.read_text())
        path.write_text(yaml.safe_dump_all([*others, merge_patch(last, patch)]))

    def edit_users(self, **fields: str | None) -> None:
        self.edit("corp.yaml", {"spec": {"ldap": {"users": fields}}})

    def complete_manifests(self) -> None:
        log("Fill in what the audit could not read, and permit the adoption of corp and acme")
        for unwanted in self.folder.glob("manifests/legacy.*"):
            unwanted.unlink()

        self.edit("cloud.secrets.yaml", {"stringData": {"password": self.cloud.password}})
        self.edit("corp.secrets.yaml", {"stringData": {"password": CORP_PASSWORD}})
        self.edit("corp.yaml", {"metadata": {"annotations": {ADOPT_CONFIG: "true"}}})

        oidc = {"issuer": ISSUER, "clientID": CLIENT_ID, "endpoints": ENDPOINTS}
        self.edit("acme.secrets.yaml", {"stringData": {"clientSecret": "demo"}})
        self.edit("acme.yaml", {"metadata": {"annotations": {ADOPT: "true"}}, "spec": {"oidc": oidc}})

    def plan(self) -> None:
        log("Plan an adoption that forgets the directory's user filter")
        self.edit_users(filter=None)
        expect("[WIDENS ACCESS]" in self.show(PLAN, status=1), "the plan warns of it")

        log("Put the filter back, and plan again")
        self.edit_users(filter=USER_FILTER)
        expect("ACCESS]" not in self.show(PLAN, status=4), "nobody gains or loses access")

    def apply(self) -> None:
        self.moorage("apply -f manifests")
        self.moorage("wait -f manifests --timeout 2m")

    def adopt(self) -> None:
        log("Adopt the directory and the provider")
        self.apply()
        self.show("status -n openstack")
        self.show(PLAN_WITH_CLUSTER)

    def hold_back_edit(self) -> None:
        log("Apply an edit that would give every directory user a new ID")
        self.edit_users(idAttribute="entryUUID")
        expect("[CHANGES USER IDS]" in self.moorage(PLAN_WITH_CLUSTER, status=1), "the plan warns of it")

        self.moorage("apply -f manifests")
        poll(lambda: "ChangeHeldBack" in self.moorage("status -n openstack", status=None), what="the edit is held")
        self.show("status -n openstack", status=None)

        log("Revert the edit")
        self.edit_users(idAttribute="uid")
        self.apply()

    def pause(self) -> None:
        log("Pause the backend, and shut the user u1 out by hand")
        self.show(f"pause {BACKEND}")
        [domain] = self.cloud.admin("GET", "/domains?name=corp")["domains"]
        narrowed = {"config": {"ldap": {"user_filter": f"(&{USER_FILTER}(!(uid=u1)))"}}}
        self.cloud.admin("PATCH", f"/domains/{domain['id']}/config", narrowed)

        self.moorage(f"reconcile {BACKEND}")
        self.show("status -n openstack", status=None)
        expect(not self.can_log_in("u1"), "the change by hand stays")

        self.show(f"resume {BACKEND}")
        self.moorage(f"wait {BACKEND} --timeout 2m")
        expect(self.can_log_in("u1"), "the manifest is in effect again")

    def release(self) -> None:
        log("Release the directory and the provider")
        expect("ACCESS]" not in self.show(f"{PLAN_WITH_CLUSTER} --delete", status=4), "nobody gains or loses access")
        self.show("delete -f manifests")

    def can_log_in(self, user: str) -> bool:
        return self.cloud.login(user, f"{user}-password", "corp").status == 201

    def keep_running(self) -> None:
        log("The directory and the provider are still adopted. Try this in another terminal:")
        self.suggest_and_wait(
            f"moorage keystone audit --os-cloud {CLOUD}",
            "moorage tree ExternalKeystone cloud -n openstack",
            f"moorage delete -f {self.folder / 'manifests'}",
        )


@contextlib.contextmanager
def users_logging_in(in_use: CloudInUse) -> Iterator[None]:
    """Log an LDAP, an OIDC and a SAML user in to their project again and again, and once more at the end."""
    rounds = [in_use.user_ids()]
    finished = threading.Event()

    def log_in() -> None:
        while not finished.wait(SECONDS_BETWEEN_LOGINS):
            rounds.append(in_use.user_ids())
        rounds.append(in_use.user_ids())

    with ThreadPoolExecutor(1) as pool:
        logins = pool.submit(log_in)
        try:
            yield
        finally:
            finished.set()

    logins.result()  # raises the error of a failed login
    unchanged = all(ids == rounds[0] for ids in rounds)
    expect(unchanged, f"no login failed and no user ID changed, in {sum(map(len, rounds))} logins")


def scenario(folder: Path, stack: contextlib.ExitStack) -> None:
    log("Start a cloud without Moorage: Keystone under Apache, MariaDB and memcached (the first run installs Keystone)")
    in_use = stack.enter_context(cloud_in_use(folder))
    demo = Demo(folder, in_use.cloud)
    demo.add_misconfigurations()
    before = cloud_objects(demo.cloud)
    keep = os.environ.get("KEEP")

    with users_logging_in(in_use):
        demo.audit()
        demo.complete_manifests()
        demo.plan()

        log("Start Moorage in one-machine mode")
        demo.moorage("up --detach --data data --allow-private-networks 127.0.0.1/32")
        stack.callback(demo.moorage, "down --data data")

        demo.adopt()
        demo.hold_back_edit()
        demo.pause()
        if not keep:
            demo.release()

    if keep:
        demo.keep_running()
    else:
        expect(cloud_objects(demo.cloud) == before, "the cloud's objects equal those before")


if __name__ == "__main__":
    run_demo(scenario)
