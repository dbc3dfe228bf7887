"""Ask the API server whether it serves the type that a path names."""

from typing import Any

from .errors import ApiError, ConnectionFailed
from .transport import Request, Transport


async def lacks_type(transport: Transport, path: str) -> bool:
    """Whether discovery proves that the group, version or resource of this path is not served."""
    try:
        match path.strip("/").split("/"):
            case ["api", version, *rest]:
                return await _lacks_resource(transport, f"/api/{version}", rest)
            case ["apis", group, version, *rest]:
                base = f"/apis/{group}/{version}"
                return await _lacks_version(transport, group, version) or await _lacks_resource(transport, base, rest)
    except ApiError, ConnectionFailed, KeyError, TypeError:
        pass
    return False


async def _lacks_version(transport: Transport, group: str, version: str) -> bool:
    groups = await _listed(transport, "/apis", "groups")
    versions = (served["version"] for item in groups if item["name"] == group for served in item["versions"])
    return version not in versions


async def _lacks_resource(transport: Transport, base: str, segments: list[str]) -> bool:
    match segments:
        case ["namespaces", _, plural, *_] | [plural, *_]:
            return all(item["name"] != plural for item in await _listed(transport, base, "resources"))
    return False


async def _listed(transport: Transport, path: str, name: str) -> Any:
    return (await transport.json(Request("GET", path, path, expect=name)))[name]
