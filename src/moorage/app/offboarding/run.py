"""Plan the offboarding of a user, apply it and check the result. No state is kept, so a rerun continues any run."""

import copy
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace

from keystoneauth1 import exceptions
from keystoneauth1.identity.v3 import Token
from openstack.config.cloud_region import CloudRegion

from moorage.console.progress import tracked
from moorage.core.errors import RefusedError
from moorage.delegation.admin.cloud import SERVICE_TYPE, Cloud
from moorage.keystone.access.accounts import Account, Source
from moorage.keystone.access.api import Api
from moorage.keystone.access.reader import Reader, read_account, recording
from moorage.keystone.offboarding.credentials import read_credentials
from moorage.keystone.offboarding.decide import Action, action_for, deletions, disabling_patch
from moorage.keystone.offboarding.guards import refusal, service_use
from moorage.keystone.offboarding.model import Access, Dependent, Inventory, Kind
from moorage.keystone.offboarding.report import OffboardingReport
from moorage.keystone.offboarding.roles import read_roles
from moorage.keystone.offboarding.search import Search, unknown_user
from moorage.keystone.offboarding.service_accounts import has_bootstrap_roles, is_bootstrap_account
from moorage.openstack.audit.findings import Gap
from moorage.openstack.clouds.responses import Absent
from moorage.openstack.identity.errors import Forbidden, NotFound
from moorage.openstack.identity.requests import quoted

from . import delegated


class Offboarding:
    """Grants need system scope, and stacks and OAuth1 tokens need project scope, so it uses both where it can."""

    def __init__(
        self,
        region: CloudRegion,
        delegation_endpoint: str | None = None,
        *,
        os_cloud: str | None = None,
        allow_service_account: bool = False,
    ) -> None:
        self._os_cloud = os_cloud
        self._allow_service_account = allow_service_account
        self._region = region
        self._delegation_endpoint = delegation_endpoint
        self._project_api = Api(region)
        self._heat = Cloud(region, None)

        system = with_system_scope(region, self._project_api, "admin") or region
        self._api = Api(system)
        self._delegation = Cloud(system, delegation_endpoint)

    def plan(self, user: str, domain: str | None) -> OffboardingReport:
        search = Search(self._api, self._project_api, domain)
        account = search.find(user)

        reader = Reader(self._api)
        has_delegation = bool(self._delegation_endpoint) or self._has_service(reader, SERVICE_TYPE)

        inventory = self._read(reader, account, has_delegation)
        if not account.is_known and not inventory.access:
            raise unknown_user(user, [*search.gaps, *inventory.gaps])

        dependents = [*self._stacks(reader, inventory), *delegated.workloads(inventory)]
        return OffboardingReport(
            self._api.url,
            inventory,
            dependents,
            has_delegation,
            self._refusal(account),
            domain_name=reader.name("domain", account.domain_id),
            warnings=[*search.warnings(user, account), *self._service_warnings(inventory)],
            os_cloud=self._os_cloud,
        )

    def apply(self, plan: OffboardingReport) -> OffboardingReport:
        """Delete only what the plan showed. Access that appeared since then is reported as active."""
        # Another administrator may have been removed while the prompt was waiting.
        account = plan.before.account
        if refused := plan.refusal or self._refusal(account):
            raise refused

        failures: list[Gap] = []
        if account.can_log_in or account.is_cached:
            with recording(failures, account.label):
                account = self._disable(account)

        for access in tracked("revoking access", list(deletions(plan.before))):
            if action_for(account, access) is Action.DELETE:
                with recording(failures, f"{access.kind} {access.id}"):
                    self._delete(access)

        reader = Reader(self._api)
        with recording(reader.gaps, account.label):
            account = read_account(self._api, account.id)
        return replace(plan, after=self._read(reader, account, plan.has_delegation), failures=failures)

    def _refusal(self, account: Account) -> RefusedError | None:
        return refusal(self._api, account, allow_service_account=self._allow_service_account)

    def _service_warnings(self, inventory: Inventory) -> Iterator[str]:
        account = inventory.account
        if self._allow_service_account and (why := service_use(self._api, account)):
            yield f"{account.label} {why}"
        elif has_bootstrap_roles(account, inventory.access) and not is_bootstrap_account(account):
            yield f"{account.label} has the roles of a bootstrap administrator. Check that no tool logs in with it"

    def _has_service(self, reader: Reader, type: str) -> bool:
        """Whether the cloud has a service of this type, in the token's catalog or in Keystone's list of services.

        A token's catalog is no proof of absence, because it depends on the scope.
        """
        if self._region.get_endpoint(type):
            return True
        return reader.has_service(type)

    def _read(self, reader: Reader, account: Account, has_delegation: bool) -> Inventory:
        access = [*read_roles(reader, account), *read_credentials(reader, account, self._project_api)]

        if has_delegation:
            reader.expect_system_scope("grants")
            with recording(reader.gaps, "grants"):
                access += delegated.read_grants(self._delegation, account.id)

        return Inventory(account, access, reader.gaps)

    def _stacks(self, reader: Reader, inventory: Inventory) -> list[Dependent]:
        if not (delegated.stack_credentials(inventory) and self._has_service(reader, "orchestration")):
            return []

        if not (self._project_api.access.project_scoped and _is_admin(self._project_api.access.role_names)):
            reader.gaps.append(Gap("filtered", "stacks", "Heat lists them only for a project-scoped administrator"))
            return []

        stacks: list[Dependent] = []
        with recording(reader.gaps, "stacks"):
            stacks += delegated.stacks(self._heat, inventory)
        return stacks

    def _disable(self, account: Account) -> Account:
        """Disable the user in Keystone, and read the account again.

        Keystone refuses to disable a directory user, but first drops them from its cache. The account that is returned
        therefore shows a recent change in the directory.
        """
        try:
            self._api.call("PATCH", f"/users/{quoted(account.id)}", body={"user": disabling_patch(account)})
        except Forbidden, NotFound:
            if account.source not in (Source.DIRECTORY, Source.MISSING):
                raise
        return read_account(self._api, account.id)

    def _delete(self, access: Access) -> None:
        with suppress(NotFound, Absent):
            if access.kind in (Kind.GRANT, Kind.RECEIVED_GRANT):
                self._delegation.request("DELETE", "service-grants", access.id)
            else:
                self._api.call("DELETE", access.path)


def with_system_scope(region: CloudRegion, api: Api, role: str) -> CloudRegion | None:
    """Rescope a project's token, if its user also has this role on the system."""
    if not api.access.project_scoped or api.access.trust_scoped or api.has_application_credential:
        return None

    session = copy.copy(region.get_session())
    session.auth = Token(api.url, str(api.access.auth_token), system_scope="all")
    try:
        token = session.auth.get_access(session)
    except exceptions.ClientException:
        # Keystone responds to a federated token with a server error. Each list that needs this scope reports a gap.
        return None

    if role not in map(str.lower, token.role_names or ()):
        return None
    return CloudRegion(region.name, region.region_name, region.config, session=session)


def _is_admin(role_names: list[str] | None) -> bool:
    return "admin" in map(str.lower, role_names or ())
