"""examples/keystone-ldap, adapted to the test's LDAP ports and namespace.

Do not add fields here: the tests must cover what users copy.
"""

import copy
from collections.abc import Mapping, Sequence
from datetime import UTC, datetime
from typing import Any

import yaml
from tests.examples import EXAMPLES
from tests.real.directory import Directory

from moorage.core.meta import JsonObject

FOLDER = EXAMPLES / "keystone-ldap"
ADMIN_PASSWORD = "change-me-please"
BIND_PASSWORD = "good-news-everyone"
BACKEND = "planetexpress"
READER = "cn=reader,dc=planetexpress,dc=com"
_IN_THREE_DAYS = f"0 0 * * {(datetime.now(UTC).isoweekday() + 3) % 7}"
NO_SCHEDULED_WORK: JsonObject = {
    "trustFlush": {"schedule": _IN_THREE_DAYS},
    "fernet": {"rotationSchedule": _IN_THREE_DAYS},
    "credentialKeys": {"rotationSchedule": _IN_THREE_DAYS},
}
"""Keystone spec overrides that keep scheduled work from starting while a test counts writes or Jobs."""
QUICK: JsonObject = NO_SCHEDULED_WORK | {
    "deployment": {"replicas": 1, "preStopSleepSeconds": 1},
    "uwsgi": {"processes": 1},
    "extraConfig": {"identity": {"password_hash_rounds": "4"}},
}
"""Keystone spec overrides for speed: one pod that stops soon, one worker and cheap password hashing."""


def manifests(directory: Directory, namespace: str = "openstack") -> list[JsonObject]:
    """All documents of the example, in the order of its files."""
    found = []
    for file in sorted(FOLDER.glob("*.yaml")):
        for document in yaml.safe_load_all(file.read_text()):
            found.append(_placed(document, directory, namespace))
    return found


def _placed(document: JsonObject, directory: Directory, namespace: str) -> JsonObject:
    meta = document["metadata"]
    meta["name" if document["kind"] == "Namespace" else "namespace"] = namespace
    if document["kind"] == "KeystoneIdentityBackend":
        document["spec"]["ldap"]["url"] = directory.url
    return document


def of_kind(found: Sequence[JsonObject], kind: str) -> JsonObject:
    """The one document of a kind."""
    return next(item for item in found if item["kind"] == kind)


def backend(directory: Directory, name: str, changes: Mapping[str, Any] | None = None, **place: str) -> JsonObject:
    """A copy of the example's backend with its own name and domain. `changes` are merged into its spec."""
    manifest = copy.deepcopy(of_kind(manifests(directory, **place), "KeystoneIdentityBackend"))
    manifest["metadata"]["name"] = manifest["spec"]["domain"]["name"] = name
    _merge(manifest["spec"], changes or {})
    return manifest


def _merge(into: JsonObject, changes: Mapping[str, Any]) -> None:
    for key, value in changes.items():
        if isinstance(value, Mapping):
            _merge(into.setdefault(key, {}), value)
        else:
            into[key] = value
