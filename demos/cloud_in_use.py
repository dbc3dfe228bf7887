"""The steps that the demos on a cloud in use share."""

import contextlib
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

import yaml
from tests.real.cloud_in_use import CloudInUse
from tests.real.existing_cloud import CLOUD, ExistingCloud

from demos.steps import Commands, expect, log
from moorage.apiserver.patch import merge_patch
from moorage.core.meta import JsonObject

EXPECTED_FINDINGS = ("provider-accepts-any-issuer", "rule-group-missing", "rule-trusts-headers", "mapping-unused")
SECONDS_BETWEEN_LOGINS = 0.2


@dataclass
class CloudCommands(Commands):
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

    def audit(self, options: str = "") -> None:
        """Audit the cloud, and write manifests for its directory and provider."""
        report = self.show(f"keystone audit --os-cloud {CLOUD} --out manifests --keystone cloud {options}", status=1)
        expect(
            all(finding in report for finding in EXPECTED_FINDINGS), f"the audit names {', '.join(EXPECTED_FINDINGS)}"
        )

        for unwanted in self.folder.glob("manifests/legacy.*"):
            unwanted.unlink()

    def edit(self, file: str, patch: JsonObject) -> None:
        """Change the last document of one of the audit's files."""
        path = self.folder / "manifests" / file
        *others, last = yaml.safe_load_all(path.read_text())
        path.write_text(yaml.safe_dump_all([*others, merge_patch(last, patch)]))

    def edit_users(self, **fields: str | None) -> None:
        self.edit("corp.yaml", {"spec": {"ldap": {"users": fields}}})

    def can_log_in(self, user: str) -> bool:
        return self.cloud.login(user, f"{user}-password", "corp").status == 201


@contextlib.contextmanager
def users_logging_in(in_use: CloudInUse) -> Iterator[None]:
    """Log a user of each kind in to their project again and again, and once more at the end."""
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
