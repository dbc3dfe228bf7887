"""Read from Cinder's API, with the credentials of clouds.yaml or the OS_* variables. It sends only GET requests."""

import re
from collections.abc import Iterator, Mapping
from typing import Final
from urllib.parse import urlsplit

from keystoneauth1 import exceptions
from openstack.config.cloud_region import CloudRegion

from moorage.core.errors import InputError
from moorage.core.meta import JsonObject
from moorage.core.remote_errors import RemoteError
from moorage.openstack.clouds.cloud_session import CloudSession, json_of
from moorage.openstack.identity.errors import NotFound
from moorage.openstack.identity.judging import content_of

MICROVERSION: Final = "3.64"
"""Wallaby's. It is the first that shows which volumes share an encryption key."""
_SERVICE_TYPE: Final = "block-storage"
"""The libraries also find its older names, such as volumev3."""
_SPARE_MARKERS: Final = 10


class VolumeApi(CloudSession):
    """Failed requests raise a RemoteError."""

    service_name = "Cinder"

    def __init__(self, region: CloudRegion) -> None:
        super().__init__(region)
        self.region = region
        self.url = self._endpoint(region)

    @property
    def curl_options(self) -> tuple[str, ...]:
        """The TLS settings of this session."""
        options = []
        verify = self._session.verify
        if verify is False:
            options.append("--insecure")
        elif isinstance(verify, str):
            options += ["--cacert", verify]

        match self._session.cert:
            case str(certificate):
                options += ["--cert", certificate]
            case (certificate, key):
                options += ["--cert", certificate, "--key", key]
        return tuple(options)

    def get(self, path: str, query: Mapping[str, str] | None = None, *, version: str = MICROVERSION) -> JsonObject:
        headers = {"OpenStack-API-Version": f"volume {version}"}
        response = self._send_with_token("GET", path, params=query, headers=headers)
        return content_of("GET", path, response.status_code, json_of(response), self._secrets_of(response), "Cinder")

    def items(self, path: str, collection: str, query: Mapping[str, str]) -> Iterator[JsonObject]:
        """Yield a whole list, and keep only one page in memory."""
        page = self.get(path, query)
        last_ids: set[str] = set()

        while items := page[collection]:
            if items[-1]["id"] in last_ids:
                raise RemoteError(f"GET {path}", "Cinder returned the same page twice")
            last_ids.add(items[-1]["id"])
            yield from items

            # The link itself names Cinder's public host, which may not be the one that should get the token.
            if not any(key.endswith("_links") for key in page):
                return
            page = self._page_after(path, query, [item["id"] for item in items[-_SPARE_MARKERS:]])

    def _page_after(self, path: str, query: Mapping[str, str], markers: list[str]) -> JsonObject:
        """Read the page after the last of `markers` that still exists.

        Cinder refuses the marker of an object that has been deleted meanwhile, so this falls back to the one before it.
        """
        while True:
            try:
                return self.get(path, {**query, "marker": markers.pop()})
            except NotFound:
                if not markers:
                    raise

    def _endpoint(self, region: CloudRegion) -> str:
        try:
            url = region.get_endpoint(_SERVICE_TYPE) or self.access.service_catalog.url_for(
                service_type=_SERVICE_TYPE,
                interface=region.get_interface(_SERVICE_TYPE) or "public",
                region_name=region.get_region_name(_SERVICE_TYPE) or None,
            )
        except exceptions.CatalogException:
            fix = "Log in to a project as an administrator, and check region_name and interface"
            raise InputError("credentials", "their catalog has no block-storage endpoint", fix) from None

        if not url or not url.startswith(("http://", "https://")) or "@" in urlsplit(url).netloc:
            fix = "Correct the catalog, or block_storage_endpoint_override in clouds.yaml"
            raise InputError("block-storage endpoint", "must be an http or https URL without credentials", fix)

        url = url.rstrip("/")
        return url if re.search(r"/v3(/|$)", urlsplit(url).path) else f"{url}/v3"
