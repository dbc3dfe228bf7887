"""Call the delegation API and Keystone with credentials from clouds.yaml or the OS_* variables."""

from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager, suppress
from functools import partial
from typing import Any, Final, cast
from urllib.parse import parse_qsl, urlsplit

from keystoneauth1 import exceptions
from keystoneauth1.discover import EndpointData
from keystoneauth1.identity import BaseIdentityPlugin
from openstack.config.cloud_region import CloudRegion

from moorage.console.batch import Batch
from moorage.console.bulk import bulk
from moorage.core.errors import InputError, TransportError
from moorage.core.meta import JsonObject
from moorage.openstack.clouds.cloud_errors import translate
from moorage.openstack.clouds.credentials import open_cloud
from moorage.openstack.clouds.responses import absent_at_heat, absent_at_keystone, send
from moorage.openstack.identity.requests import quoted

from .lookup import Lookup, Unknown, Unresolved, looks_like_id, only_match
from .service_checks import Reply, log_in, read

SERVICE_TYPE: Final = "delegation"
_GRANTS_PER_PAGE: Final = 500
"""Five times the service's default, because Keystone validates the token for every page."""


class Cloud:
    def __init__(self, region: CloudRegion, endpoint: str | None) -> None:
        self._region = region
        self._endpoint = endpoint
        self._session = region.get_session()

    def project_id(self) -> str:
        if project_id := self._session.get_project_id():
            return project_id
        raise InputError("credentials", "not scoped to a project", "Set OS_PROJECT_NAME, or choose another --os-cloud")

    def token(self) -> str:
        return str(self._session.get_token())

    def endpoints(self) -> dict[str, list[EndpointData]]:
        """The catalog by service type, for the login's interface, and for its region if it names one."""
        catalog = cast("BaseIdentityPlugin", self._session.auth).get_access(self._session).service_catalog
        interface = self._region.get_interface() or "public"
        return dict(catalog.get_endpoints_data(interface=interface, region_name=self._region.get_region_name() or None))

    def read(self, url: str, token: str) -> Reply:
        return read(self._session, url, token)

    def log_in_as_workload(self, name: str, token: str) -> str:
        return log_in(self._session, self._delegation_url(), self.project_id(), name, token)

    def request(
        self, method: str, *path: str, body: JsonObject | None = None, query: JsonObject | None = None
    ) -> JsonObject:
        """Call the delegation API. `path` are the segments after /v4."""
        return self._send(method, f"{self._delegation_url()}/v4", path, body, query)

    def collect(self, collection: str, *path: str, query: JsonObject | None = None) -> list[JsonObject]:
        """Read every page of a list."""
        return list(self._iterate(collection, *path, query=query))

    def search_grants(self, query: JsonObject) -> tuple[list[JsonObject], bool]:
        """Return the matches, and whether the service says that the user can see all of them."""
        pages = list(self._pages("service-grants", query={**query, "limit": _GRANTS_PER_PAGE}))
        grants = [grant for page in pages for grant in page["service_grants"]]
        return grants, all(page.get("complete") for page in pages)

    def _iterate(self, collection: str, *path: str, query: JsonObject | None) -> Iterator[JsonObject]:
        for page in self._pages(*path, query=query):
            yield from page[collection]

    def _pages(self, *path: str, query: JsonObject | None) -> Iterator[JsonObject]:
        while True:
            page = self.request("GET", *path, query=query)
            yield page
            if not page["links"]["next"]:
                return
            query = dict(parse_qsl(urlsplit(page["links"]["next"]).query))

    def lookup(self, grants: JsonObject | None = None) -> Lookup:
        def listing(collection: str, path: str, query: JsonObject) -> Iterator[JsonObject]:
            return self._iterate(collection, *path.split("/"), query=query)

        to_keystone = partial(send, self._session, is_absent=absent_at_keystone)
        return Lookup(self._session, to_keystone, listing, grants)

    def find_service(self, name: str) -> JsonObject:
        client_id = self.lookup().service("service", name)
        for service in self.collect("delegatable_services", "delegatable-services"):
            if service["client_id"] == client_id:
                return service
        raise InputError(name, "is not open to delegation", "Check it with `moorage delegation client show`")

    def find_domain(self, name: str) -> str:
        """Resolve a domain's name to its ID, or return the text unchanged if the domain is unknown.

        The API reports an unknown domain itself. It may also still have the clients of a deleted one.
        """
        if name != "default":
            with suppress(Unknown):
                return self.lookup().domain("--domain", name)
        return name

    def client_path(self, domain: str, name: str) -> tuple[str, ...]:
        """The API path of a client, given its registration name, client ID or display name.

        The API takes only a registration's name, and reports an unknown one.
        """
        path = ("oauth2", self.find_domain(domain), "clients")
        clients = []
        with suppress(exceptions.Forbidden):  # the request itself is then refused and audited
            clients = self.collect("oauth2_clients", *path)

        registered = {item["client_id"]: item["provider_id"] for item in clients}
        if name in registered.values():
            return (*path, name)

        ids = [item["client_id"] for item in clients if (item["delegation"] or {}).get("display_name") == name]
        if ids and not looks_like_id(name):
            name = only_match("NAME", "service", name, ids)
        return (*path, registered.get(name, name))

    def read_keystone(self, *path: str, query: JsonObject | None = None) -> JsonObject:
        base = self._catalog_url("identity").rstrip("/").removesuffix("/v3")
        return self._send("GET", f"{base}/v3", path, query=query, is_absent=absent_at_keystone)

    def read_heat(self, *path: str, query: JsonObject | None = None) -> JsonObject:
        base = self._catalog_url("orchestration").rstrip("/")
        return self._send("GET", base, path, query=query, is_absent=absent_at_heat)

    def _delegation_url(self) -> str:
        return (self._endpoint or self._catalog_url(SERVICE_TYPE)).rstrip("/").removesuffix("/v4")

    def _catalog_url(self, service_type: str) -> str:
        region = self._region
        try:
            url = region.get_endpoint(service_type) or self._session.get_endpoint(
                service_type=service_type,
                interface=region.get_interface(service_type),
                region_name=region.get_region_name(service_type) or None,
            )
        except exceptions.CatalogException:
            url = None
        if not url:
            raise InputError("catalog", f"no endpoint of type {service_type}", "Register one, or pass --endpoint")
        return url

    def _send(
        self,
        method: str,
        base: str,
        path: tuple[str, ...],
        body: JsonObject | None = None,
        query: JsonObject | None = None,
        **options: Any,
    ) -> JsonObject:
        url = "/".join([base, *map(quoted, path)])
        # A redirect would carry the token to another server.
        response = send(self._session, url, method, json=body, params=query, redirect=False, **options)
        try:
            return {} if response.status_code == 204 else dict(response.json())
        except TypeError, ValueError:
            raise TransportError(
                url, f"the response ({response.status_code}) is not JSON", "Check the endpoint"
            ) from None


def bulk_requests(problem: str, progress: str) -> AbstractContextManager[Batch]:
    """Like `bulk`, for the requests of a `Cloud`."""

    def as_ours(error: Exception) -> Exception:
        return translate(error, "") if isinstance(error, exceptions.ClientException) else error

    return bulk(problem, progress=progress, foreign=(exceptions.ClientException,), translate=as_ours)


@contextmanager
def connect(name: str | None, endpoint: str | None) -> Iterator[Cloud]:
    """Yield a client, and translate the libraries' exceptions into ours."""
    with open_cloud(name) as region:
        try:
            yield Cloud(region, endpoint)
        except Unresolved as error:
            raise InputError(error.option, error.problem, error.fix) from None
