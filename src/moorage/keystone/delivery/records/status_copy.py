"""The records of a backend's status that outlast its loss. The gate and the revocation of roles depend on them."""

from typing import Final

from moorage.core.meta import JsonObject, text_at
from moorage.runtime.status_copy import StatusCopy


def _subject(spec: JsonObject) -> object:
    paths = (("keystoneRef", "kind"), ("keystoneRef", "name"), ("domain", "name"), ("domain", "mode"), ("type",))
    return [text_at(spec, *path) for path in paths]


STATUS_COPY: Final = StatusCopy(
    records=(
        "accepted",
        "adoption",
        "applied",
        "disabledAccounts",
        "domainConfig",
        "domainRenewals",
        "expiries",
        "ownsRoles",
        "rejections",
    ),
    subject=_subject,
    transient=("approved", "fallback"),  # without an approval, the files in effect stay
)
