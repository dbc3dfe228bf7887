"""GET pods/log: serve the node's log files, DATA/logs/NAMESPACE/POD/CONTAINER/ATTEMPT.log.

Lines are in the CRI format or plain text. Following ends once the container has stopped and its log is fully read.
"""

import asyncio
import re
from collections.abc import AsyncGenerator
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path

from moorage.apiserver.api import Api
from moorage.apiserver.errors import bad_request, invalid, not_found
from moorage.apiserver.options import parse_int
from moorage.apiserver.registry import key_of_target
from moorage.apiserver.request import Request, Response
from moorage.apiserver.resource_info import ServedType
from moorage.core.meta import JsonObject, ResourceType
from moorage.schema.fielderror import FieldError, forbidden
from moorage.schema.fielderror import invalid as invalid_value

_OPTIONS = ResourceType("", "v1", "PodLogOptions", "podlogoptions")
_LINE = re.compile(rb"(\d{4}-\d\d-\d\dT\S+) (?:stdout|stderr) [FP] ")
_CHUNK = 256 * 1024
_POLL = 0.2
_PLAIN = "text/plain"


@dataclass(frozen=True, slots=True)
class LogOptions:
    """PodLogOptions. `since` is empty or an RFC 3339 time."""

    container: str
    follow: bool
    previous: bool
    tail: int | None
    since: str
    timestamps: bool
    limit: int | None


async def read_log(api: Api, request: Request, served: ServedType) -> Response:
    key = key_of_target(served, request.target)
    entry = api.watch_cache.get("pods", str(key))
    if entry is None:
        raise not_found(served.resource, key.name)
    pod = entry.parse()
    options = _options(api, request, pod)
    folder = api.data_dir / "logs" / key.namespace / key.name / options.container
    files = _generations(folder)
    if options.previous:
        files = files[:-1]
        if not files:
            raise bad_request(f'previous terminated container "{options.container}" in pod "{key.name}" not found')
    if not files:
        raise bad_request(_why_no_log(pod, options.container))
    first, size = await asyncio.to_thread(_read, files[-1], options)
    if not options.follow or options.previous:
        return Response(200, first, _PLAIN)
    return Response(200, b"", _PLAIN, stream=_follow(api, str(key), options, _Place(files[-1], size, first)))


def _options(api: Api, request: Request, pod: JsonObject) -> LogOptions:
    query = request.query
    errors = list[FieldError]()
    tail = _number(query.get("tailLines"), "tailLines", 0, errors)
    limit = _number(query.get("limitBytes"), "limitBytes", 1, errors)
    seconds = _number(query.get("sinceSeconds"), "sinceSeconds", 1, errors)
    since = query.get("sinceTime", "")
    if seconds is not None and since:
        errors.append(forbidden("sinceSeconds", "at most one of sinceTime or sinceSeconds may be specified"))
    if errors:
        raise invalid(_OPTIONS, pod["metadata"]["name"], errors)
    if seconds is not None:
        since = (api.clock() - timedelta(seconds=seconds)).isoformat()
    follow, previous, timestamps = map(request.flag, ("follow", "previous", "timestamps"))
    container = _container(pod, query.get("container", ""))
    return LogOptions(container, follow, previous, tail, since, timestamps, limit)


def _number(text: str | None, name: str, least: int, errors: list[FieldError]) -> int | None:
    if not text:
        return None
    value = parse_int(text)
    if value < least:
        errors.append(invalid_value(name, value, f"must be greater than {'or equal to ' if least == 0 else ''}0"))
    return value


def _container(pod: JsonObject, requested: str) -> str:
    spec = pod["spec"]
    plain = [item["name"] for item in spec.get("containers") or ()]
    first = [item["name"] for item in spec.get("initContainers") or ()]
    name = pod["metadata"]["name"]
    if requested:
        if requested not in plain + first:
            raise bad_request(f"container {requested} is not valid for pod {name}")
        return requested
    if len(plain) == 1:
        return str(plain[0])
    text = f"a container name must be specified for pod {name}, choose one of: [{' '.join(plain)}]"
    raise bad_request(text + (f" or one of the init containers: [{' '.join(first)}]" if first else ""))


def _why_no_log(pod: JsonObject, container: str) -> str:
    name = pod["metadata"]["name"]
    status = pod.get("status") or {}
    for item in (status.get("containerStatuses") or []) + (status.get("initContainerStatuses") or []):
        if item["name"] == container and "terminated" in (item.get("state") or {}):
            return f'container "{container}" in pod "{name}" has finished, and its log was not kept'
        reason = ((item.get("state") or {}).get("waiting") or {}).get("reason")
        if item["name"] == container and reason:
            return f'container "{container}" in pod "{name}" is waiting to start: {reason}'
    return f'container "{container}" in pod "{name}" is waiting to start: ContainerCreating'


def _generations(folder: Path) -> list[Path]:
    numbered = [(int(path.stem), path) for path in folder.glob("*.log") if path.stem.isdecimal()]
    return [path for _, path in sorted(numbered)]


def _read(path: Path, options: LogOptions) -> tuple[bytes, int]:
    """Return the requested part of a file and the offset reached."""
    data = path.read_bytes()
    lines = data.splitlines(keepends=True)
    if options.since:
        since = _moment(options.since)
        lines = [line for line in lines if _at_or_after(line, since)]
    if options.tail is not None:
        lines = lines[len(lines) - min(options.tail, len(lines)) :]
    text = b"".join(_shown(line, options) for line in lines)
    return (text if options.limit is None else text[: options.limit]), len(data)


def _moment(text: str) -> datetime:
    try:
        found = datetime.fromisoformat(text)
    except ValueError:
        raise bad_request(f'parsing time "{text}": not RFC 3339') from None
    return found if found.tzinfo else found.replace(tzinfo=UTC)


def _at_or_after(line: bytes, since: datetime) -> bool:
    found = _LINE.match(line)
    if found is None:
        return True
    stamp = re.sub(r"(\.\d{6})\d+", r"\1", found[1].decode())
    return datetime.fromisoformat(stamp) >= since


def _shown(line: bytes, options: LogOptions) -> bytes:
    found = _LINE.match(line)
    if found is None:
        return line
    text = line[found.end() :]
    return found[1] + b" " + text if options.timestamps else text


@dataclass(slots=True)
class _Place:
    """A follower's position: file, offset and unsent bytes."""

    path: Path
    offset: int
    first: bytes


async def _follow(api: Api, key: str, options: LogOptions, place: _Place) -> AsyncGenerator[bytes]:
    if place.first:
        yield place.first
    rest = b""
    while True:
        ended = not _runs(api, key, options.container)
        data = await asyncio.to_thread(_more, place)
        if data:
            *lines, rest = (rest + data).splitlines(keepends=True)
            if rest.endswith(b"\n"):
                lines = [*lines, rest]
                rest = b""
            if lines:
                yield b"".join(_shown(line, options) for line in lines)
            continue
        if ended or _generations(place.path.parent)[-1:] != [place.path]:
            if rest:
                yield _shown(rest, options)
            return
        await asyncio.sleep(_POLL)


def _more(place: _Place) -> bytes:
    try:
        with place.path.open("rb") as file:
            if file.seek(0, 2) < place.offset:
                place.offset = 0
            file.seek(place.offset)
            data = file.read(_CHUNK)
    except FileNotFoundError:
        return b""
    place.offset += len(data)
    return data


def _runs(api: Api, key: str, container: str) -> bool:
    entry = api.watch_cache.get("pods", key)
    if entry is None:
        return False
    status = entry.parse().get("status") or {}
    for item in (status.get("containerStatuses") or []) + (status.get("initContainerStatuses") or []):
        if item["name"] == container:
            return "terminated" not in (item.get("state") or {})
    return status.get("phase") not in ("Succeeded", "Failed")
