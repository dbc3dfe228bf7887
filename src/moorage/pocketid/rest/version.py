"""Server versions and feature detection. An unparseable version is accepted, and its responses reveal its features."""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import timedelta
from enum import Enum
from typing import Any, Final

_VERSION: Final = re.compile(r"v?(\d{1,6})\.(\d{1,6})(?:\.(\d{1,6}))?(?:[-+].*)?")
_MAJOR_TAG: Final = re.compile(r"v(\d{1,6})(?:-.*)?")
OLDEST: Final = (2, 14, 0)
"""The first version with multiple secrets per client."""
TOO_NEW: Final = (4, 0, 0)
UNSUPPORTED_TTL: Final = timedelta(hours=1)
"""How long an ignored field overrides what the version implies."""
_WRITE_ONLY: Final = frozenset({"logoUrl", "darkLogoUrl"})


class Feature(Enum):
    """An optional feature: its JSON field and the first version that supports it."""

    PUBLIC_KEYS = ("publicKeys", (2, 15, 0))
    BACKCHANNEL_LOGOUT = ("backchannelLogoutURL", (2, 17, 0))
    DEVICE_CODE = ("deviceCodeEnabled", (3, 0, 0))
    TOKEN_SIGNING_ALG = ("tokenSigningAlg", (3, 0, 0))
    NOTES = ("notes", (3, 0, 0))
    """A group's notes, and those of a client that are longer than the description of version 2."""
    SECURE_CALLBACKS = ("callbackURLs", (3, 0, 0))
    REVOCATION = ("revocation_endpoint", (3, 5, 0))
    SCIM_DISABLED = ("disabled", (3, 0, 0))
    SCIM_SKIP_CERT_VERIFY = ("skipCertVerify", (3, 0, 0))
    SCIM_SKIP_GROUPS = ("skipGroups", (3, 2, 0))
    KEY_SCOPES = ("scopes", (3, 0, 0))
    STRICT_CLAIMS = ("customClaims", (3, 0, 0))
    API_SIGNING_ALG = ("accessTokenSigningAlg", (3, 0, 0))
    PERMISSION_ICON = ("icon", (3, 0, 0))
    TOKEN_EXCHANGE = ("clientId", (3, 6, 0))

    @property
    def member(self) -> str:
        return self.value[0]

    @property
    def since(self) -> tuple[int, int, int]:
        return self.value[1]

    @property
    def release(self) -> str:
        """The first version as users write it, such as `3.2`."""
        return ".".join(map(str, self.since[:2]))


class Support(Enum):
    YES = "yes"
    NO = "no"
    BY_READBACK = "by readback"
    """Unknown: send the field and check the response."""


@dataclass(frozen=True, slots=True)
class Version:
    """A reported version. `number` is None if it cannot be parsed."""

    text: str
    number: tuple[int, int, int] | None

    @classmethod
    def of(cls, text: str) -> Version:
        """Read `2.14.0`, `v2.17`, `2.15.0-rc.1`."""
        found = _VERSION.fullmatch(text.strip())
        return cls(text[:64], (int(found[1]), int(found[2]), int(found[3] or 0)) if found else None)

    @classmethod
    def of_image(cls, image: str) -> Version:
        """Read an image's tag. `v3` counts as 3.0.0, while `v2` may be any supported release of version 2."""
        tag = tag_of(image)
        major = _MAJOR_TAG.fullmatch(tag)
        if major and int(major[1]) != OLDEST[0]:
            return cls(tag[:64], (int(major[1]), 0, 0))
        return cls.of(tag)

    @property
    def is_supported(self) -> bool:
        return self.number is None or OLDEST <= self.number < TOO_NEW

    def supports(self, feature: Feature) -> Support:
        if self.number is None:
            return Support.BY_READBACK
        return Support.YES if self.number >= feature.since else Support.NO


def tag_of(image: str) -> str:
    head, _, tag = image.partition("@")[0].rpartition(":")
    return tag if head and "/" not in tag else ""


def dropped(sent: Mapping[str, Any], answered: Mapping[str, Any]) -> tuple[str, ...]:
    """Return the paths of non-empty request fields missing from the response. Changed values are not included."""
    return tuple(name for name in _dropped("", sent, answered) if name not in _WRITE_ONLY)


def _dropped(path: str, sent: Any, returned: Any) -> list[str]:
    if isinstance(sent, Mapping) and isinstance(returned, Mapping):
        return [
            name
            for key, value in sent.items()
            if returned.get(key) != value
            for name in (
                _dropped(f"{path}{key}.", value, returned[key])
                if key in returned
                else ([f"{path}{key}"] if value not in (None, "", [], {}, False) else [])
            )
        ]
    if isinstance(sent, list) and isinstance(returned, list):
        pairs = enumerate(zip(sent, returned, strict=False))
        return [name for index, (one, other) in pairs for name in _dropped(f"{path[:-1]}[{index}].", one, other)]
    return []
