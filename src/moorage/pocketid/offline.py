"""Render a deployed instance for `moorage render` by simulating the controller's rules.

Generated keys and their digests are random, so they are omitted.
"""

import copy
from collections.abc import Iterable
from dataclasses import dataclass, field
from datetime import datetime
from typing import Final

from moorage.core.meta import JsonObject, Key, namespaced_key
from moorage.core.outcome import Outcome
from moorage.core.secret import SecretText
from moorage.core.secret_data import as_stored
from moorage.runtime.children import Ensure

from .instance.state import (
    CreateEncryptionKey,
    GenerateApiKey,
    InstanceState,
    Live,
    Plan,
    RetainClaim,
    SetKeyFinalizer,
    Step,
    WorkloadState,
    WriteChild,
)
from .instance.workload import pods, render
from .instance.workload.children import LAST_INSTANCE
from .instance.workload.decide import POST_START_RULES, STARTUP_RULES
from .instance.workload.observe import referenced_secrets
from .lifecycle.credentials import data_text
from .types.instance import KEY_HASH, KIND, SETTINGS_HASH, PocketIDInstance

PLACEHOLDER: Final = "made-by-the-operator"
"""Replaces a generated key. Secrets that contain it are not printed."""
_UID: Final = "00000000-0000-0000-0000-000000000000"


@dataclass(frozen=True, slots=True)
class Rendered:
    """The rendered manifests. `why` is set if rendering stopped early."""

    children: tuple[JsonObject, ...] = field(repr=False)
    why: str = ""


def deployed(obj: JsonObject) -> bool:
    return bool(obj["kind"] == KIND.kind) and obj["spec"].get("external") is None


def children(obj: JsonObject, secrets: Iterable[JsonObject], image: str, now: datetime) -> Rendered:
    """Render one instance. `image` is the default for an instance that sets none."""
    instance = KIND.parse({**obj, "metadata": {**obj["metadata"], "uid": _UID}})
    named = {Key(instance.metadata.namespace, name) for name in referenced_secrets(instance)}
    sources = {item["metadata"]["name"]: as_stored(item) for item in secrets if namespaced_key(item) in named}
    deployed = WorkloadState(pods.written_image(instance.spec) or image, _existing_claim(instance), sources)
    manifests: list[JsonObject] = []
    for rule in (*STARTUP_RULES, *POST_START_RULES):
        state = InstanceState(instance, render.address(instance), "", None, 0.0, now, deployed, has_users=True)
        while (result := rule(state, deployed)) is not None:
            if isinstance(result, Outcome):
                if getattr(result, "reason", "") == "Progressing":
                    break
                return Rendered(tuple(map(_without_digests, manifests)), str(getattr(result, "message", "")))
            deployed = _simulate(instance, deployed, result, manifests)
    return Rendered(tuple(map(_without_digests, manifests)))


def _existing_claim(instance: PocketIDInstance) -> Live:
    """A placeholder for each existing claim that the spec names.

    The claim is assumed to exist. It is often created elsewhere, and nothing is rendered from its content.
    """
    names = (instance.spec.volume.existing_claim, instance.spec.cache.existing_claim)
    return {("PersistentVolumeClaim", name): {"metadata": {"name": name}} for name in names if name}


def _simulate(
    instance: PocketIDInstance, deployed: WorkloadState, plan: Plan, manifests: list[JsonObject]
) -> WorkloadState:
    match plan:
        case WriteChild(step, Ensure(_, manifest)):
            if PLACEHOLDER not in _texts(manifest):
                manifests.append(manifest)
            return deployed.after(step, manifest["kind"], manifest["metadata"]["name"], manifest)
        case CreateEncryptionKey(key):
            return _with_secret(
                deployed, "EncryptionKey", render.encryption_key(instance, key or SecretText(PLACEHOLDER))
            )
        case GenerateApiKey():
            return _with_secret(deployed, "APIKey", render.api_key(instance, SecretText(PLACEHOLDER)))
        case WriteChild() | SetKeyFinalizer() | RetainClaim():
            raise AssertionError("offline rendering has no live objects to change")


def _with_secret(deployed: WorkloadState, step: Step, secret: JsonObject) -> WorkloadState:
    found = deployed.after(step, "Secret", secret["metadata"]["name"], secret)
    return WorkloadState(deployed.image, found.live, deployed.sources, "", deployed.done)


def _texts(manifest: JsonObject) -> set[str]:
    if manifest["kind"] != "Secret":
        return set()
    return {data_text(manifest, name) for name in manifest["data"]}


def _without_digests(manifest: JsonObject) -> JsonObject:
    shown = copy.deepcopy(manifest)
    pod = ((shown.get("spec") or {}).get("template") or {}).get("metadata") or {}
    for name in (KEY_HASH, SETTINGS_HASH):
        (pod.get("annotations") or {}).pop(name, None)
    (shown["metadata"].get("annotations") or {}).pop(LAST_INSTANCE, None)
    return shown
