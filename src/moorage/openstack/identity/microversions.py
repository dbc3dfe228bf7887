"""The API versions that Moorage asks of the services in the catalog."""

from typing import Final

VERSION_HEADERS: Final = (("X-OpenStack-Manila-API-Version", "2.69"),)
"""Each service ignores the headers of the others. Manila lists its recycle bin only from this version on."""
