"""Decision rules for a deployed server. A failing rule skips the later ones and leaves the running pod untouched."""

from collections.abc import Callable, Iterator
from typing import Final

from moorage.core.edits import CHANGE_HELD_BACK
from moorage.core.meta import JsonObject, controller_of, is_terminating
from moorage.core.outcome import Done, Failed, Outcome, Stalled, Waiting
from moorage.core.quantity import parse_quantity
from moorage.core.secret import SecretText
from moorage.pocketid.instance.state import (
    CreateEncryptionKey,
    GenerateApiKey,
    InstanceState,
    Plan,
    Step,
    WorkloadState,
    WriteChild,
)
from moorage.pocketid.lifecycle.credentials import data_text
from moorage.pocketid.types.instance import KEY_SUFFIX, KEY_TOKEN
from moorage.pocketid.types.value_sources import read_by_pod, secret_of
from moorage.runtime.children import Ensure, Remove
from moorage.runtime.failures.pod_failures import with_rollout_causes
from moorage.runtime.ownership import name_conflict_advice
from moorage.runtime.projection import rolled_out

from . import pods, render
from .children import CACHE, DATA, ENCRYPTION_KEY, KINDS, SETTINGS, is_being_collected, is_retained_by, name_of
from .environment import CERTIFICATE, PRIVATE_KEY, Reference, env_secret_refs, references, secrets
from .holds import held_change
from .merging import TemplateError
from .server_settings import startup_errors
from .takeover import (
    data_stays_mounted,
    inherited_settings_are_recorded,
    is_takeover,
    lost_ldap_identifiers,
    runs_with_external_key,
    runtime_is_embedded,
    with_live_selector,
)
from .upgrades import as_it_will_run, image_does_not_downgrade, image_is_chosen, image_is_supported, image_to_run

MIN_KEY_LENGTH: Final = 16
MISSING_INPUT_POLL: Final = 60.0
ROLLOUT_POLL: Final = 10.0
type Decision = Plan | Outcome | None
type Rule = Callable[[InstanceState, WorkloadState], Decision]


def stop_if_deleting(state: InstanceState, deployed: WorkloadState) -> Decision:
    return Done() if state.instance.metadata.deletion_timestamp or deployed.namespace_terminating else None


def stop_if_refused(_state: InstanceState, deployed: WorkloadState) -> Decision:
    return Failed(deployed.refusal.reason, deployed.refusal.message) if deployed.refusal is not None else None


def edits_are_safe(state: InstanceState, deployed: WorkloadState) -> Decision:
    held = held_change(state, deployed)
    return Waiting(CHANGE_HELD_BACK, held.message, after=state.resync) if held else None


def ldap_entries_survive(state: InstanceState, deployed: WorkloadState) -> Decision:
    lost = lost_ldap_identifiers(state, deployed, as_it_will_run(state, deployed))
    return Stalled("LDAPIdentifierMissing", "; ".join(lost)) if lost else None


def server_would_start(state: InstanceState, deployed: WorkloadState) -> Decision:
    """Stall if the server would reject its settings at startup.

    The old pod stops before the new one starts, so a setting that the server rejects means an outage.
    """
    errors = "; ".join(error.message for error in startup_errors(as_it_will_run(state, deployed)))
    return Stalled("InvalidSettings", errors) if errors else None


def ensure_encryption_key(state: InstanceState, deployed: WorkloadState) -> Decision:
    """Store the key once. The stored key always takes priority over the spec (ADR 0017)."""
    name = name_of(state.instance, ENCRYPTION_KEY)
    live = deployed.child("Secret", name)
    if live is None:
        return None if _pod_reads_key(state) else _first_key(state, deployed)
    if fault := _not_ours(state, live):
        return fault
    if len(text_of(live, KEY_TOKEN)) < MIN_KEY_LENGTH:
        return Stalled(
            "EncryptionKeyInvalid",
            f'Secret "{name}", key "{KEY_TOKEN}":'
            f" the encryption key must have at least {MIN_KEY_LENGTH} characters; restore the Secret from a backup",
        )
    held = data_text(live, KEY_TOKEN, whole=True)
    return _ensure_once(deployed, "EncryptionKey", lambda: render.encryption_key(state.instance, SecretText(held)))


def _pod_reads_key(state: InstanceState) -> bool:
    key = state.instance.spec.encryption_key
    return key is not None and read_by_pod(key.value_from) is not None


def _first_key(state: InstanceState, deployed: WorkloadState) -> Decision:
    """Decide whether to create the missing Secret of the encryption key, and from which value.

    A lost key is never regenerated while data exists, because the data would become unreadable.
    """
    declared = declared_key(state, deployed)
    if isinstance(declared, str):
        return Waiting("SecretNotFound", declared, after=MISSING_INPUT_POLL)

    if declared is None:
        volume = deployed.child("PersistentVolumeClaim", name_of(state.instance, DATA))
        before = state.instance.status.encryption_key_secret_name is not None
        if runs_with_external_key(state, deployed):
            message = (
                "spec.encryptionKey.generate: the data is encrypted with the running server's key; declare that key"
            )
            return Stalled("EncryptionKeyChanged", message)
        if before or (volume is not None and is_retained_by(volume, state.instance)):
            return Stalled("EncryptionKeyLost", _lost(state))
    elif len(declared.reveal()) < MIN_KEY_LENGTH:
        return Stalled(
            "EncryptionKeyInvalid",
            f"spec.encryptionKey: the key must have at least {MIN_KEY_LENGTH} characters; give a longer one",
        )

    source = state.instance.spec.encryption_key.value_from if state.instance.spec.encryption_key else None
    if (ref := secret_of(source)) and is_takeover(state, deployed):
        # The existing pod read the Secret directly, so a trailing newline is part of the key that encrypted the data.
        declared = SecretText(data_text(deployed.sources[ref.name], ref.key, whole=True))
    return CreateEncryptionKey(declared)


def _lost(state: InstanceState) -> str:
    name = name_of(state.instance, ENCRYPTION_KEY)
    claim = name_of(state.instance, DATA)
    return (
        f'Secret "{name}" with the generated encryption key is missing, and the data cannot be read without'
        " it: restore the Secret from a backup; to start without the data, delete this PocketIDInstance and"
        f' PersistentVolumeClaim "{claim}", then recreate the instance'
    )


def declared_key(state: InstanceState, deployed: WorkloadState) -> SecretText | str | None:
    """Return the declared key, None if it is generated or read by the pod, or an error message."""
    desired = state.instance.spec.encryption_key
    assert desired is not None
    if desired.value is not None:
        return SecretText(desired.value)
    ref = secret_of(desired.value_from)
    if ref is None:
        return None
    text = text_of(deployed.sources.get(ref.name), ref.key)
    if text:
        return SecretText(text)
    return _missing(deployed, Reference("spec.encryptionKey.valueFrom", ref.name, ref.key))


def _missing(deployed: WorkloadState, item: Reference) -> str:
    if item.secret not in deployed.sources:
        return f'{item.path}: Secret "{item.secret}" does not exist; create it with key "{item.key}"'
    return f'{item.path}: Secret "{item.secret}" has no text under key "{item.key}"; add it'


def ensure_api_key(state: InstanceState, deployed: WorkloadState) -> Decision:
    """Generate the API key, and replace it if it is unusable. A new key restarts the pod."""
    live = deployed.child("Secret", name_of(state.instance, KEY_SUFFIX))
    if live is None:
        return GenerateApiKey()
    if not state.owns(live):
        return _foreign("Secret", live)
    token = text_of(live, KEY_TOKEN)
    if len(token) < MIN_KEY_LENGTH or not token.isascii() or not token.isprintable():
        return GenerateApiKey(live)
    return _ensure_once(deployed, "APIKey", lambda: render.api_key(state.instance, SecretText(token)))


def referenced_secrets_exist(state: InstanceState, deployed: WorkloadState) -> Decision:
    found = [
        _missing(deployed, item)
        for item in references(state.instance.spec)
        if not item.optional and not text_of(deployed.sources.get(item.secret), item.key)
    ]
    found += deployed.missing_inputs
    return Waiting("SecretNotFound", "; ".join(found), after=MISSING_INPUT_POLL) if found else None


def ensure_settings(state: InstanceState, deployed: WorkloadState) -> Decision:
    """Copy sensitive variables into one Secret, so that a change restarts the pod only once."""
    desired = render.settings(state.instance, _secrets(state, deployed))
    live = deployed.child("Secret", name_of(state.instance, SETTINGS))
    if desired is not None:
        return _ensure_once(deployed, "Settings", lambda: desired)
    return _remove("Settings", live) if live is not None and state.owns(live) and not is_terminating(live) else None


def _secrets(state: InstanceState, deployed: WorkloadState) -> dict[str, str]:
    return secrets(as_it_will_run(state, deployed).spec, lambda secret, key: text_of(deployed.sources.get(secret), key))


def ensure_volume(state: InstanceState, deployed: WorkloadState) -> Decision:
    desired = render.volume_claim(state.instance, DATA, image_to_run(state, deployed))
    return _ensure_claim(state, deployed, "Volume", desired)


def ensure_cache(state: InstanceState, deployed: WorkloadState) -> Decision:
    instance = as_it_will_run(state, deployed)
    if not instance.spec.cache.enabled:
        return None
    return _ensure_claim(state, deployed, "Cache", render.volume_claim(instance, CACHE))


def _ensure_claim(state: InstanceState, deployed: WorkloadState, step: Step, desired: JsonObject | None) -> Decision:
    """Create or grow the claim, or check that `existingClaim` exists. Claims are never deleted here."""
    spec = state.instance.spec
    path, volume = ("spec.persistence", spec.volume) if step == "Volume" else ("spec.persistence.cache", spec.cache)
    claim = volume.existing_claim

    if desired is None:
        if not volume.enabled or claim is None:
            return None
        if deployed.child("PersistentVolumeClaim", claim) is not None:
            return None
        message = f'{path}.existingClaim: PersistentVolumeClaim "{claim}" does not exist; create it'
        return Waiting("VolumeClaimNotFound", message, after=MISSING_INPUT_POLL)

    live = deployed.child("PersistentVolumeClaim", desired["metadata"]["name"])
    if live is not None:
        if fault := _not_ours(state, live):
            return fault
        if fixed := next(_immutable_changes(path, desired, live), ""):
            return Stalled("VolumeFixed", fixed)

    return _ensure_once(deployed, step, lambda: desired)


def _immutable_changes(path: str, desired: JsonObject, live: JsonObject) -> Iterator[str]:
    name = live["metadata"]["name"]
    want = desired["spec"]
    have = live["spec"]
    way = (
        f'PersistentVolumeClaim "{name}" does not allow this change; revert it, or copy the data to your own'
        " claim and set existingClaim"
    )
    if "storageClassName" in want and have.get("storageClassName") != want["storageClassName"]:
        yield f"{path}.storageClass: the volume is of class {have.get('storageClassName')!r}; {way}"
    if sorted(have.get("accessModes") or ()) != sorted(want["accessModes"]):
        yield f"{path}.accessModes: the volume has {', '.join(have.get('accessModes') or ())}; {way}"
    size = want["resources"]["requests"]["storage"]
    present = ((have.get("resources") or {}).get("requests") or {}).get("storage", "0")
    if parse_quantity(size) < parse_quantity(present):
        yield f"{path}.size: a volume of {present} cannot shrink to {size}; {way}"


def ensure_service(state: InstanceState, deployed: WorkloadState) -> Decision:
    return _ensure_once(deployed, "Service", lambda: render.service(state.instance))


def ensure_workload(state: InstanceState, deployed: WorkloadState) -> Decision:
    def manifest() -> JsonObject:
        workload = render.workload(
            as_it_will_run(state, deployed), image_to_run(state, deployed), _keys(state, deployed)
        )
        return with_live_selector(state, deployed, workload)

    return _ensure_once(deployed, "Workload", manifest)


def _keys(state: InstanceState, deployed: WorkloadState) -> pods.Keys:
    instance = state.instance
    tls = state.instance.spec.tls
    encryption = text_of(deployed.child("Secret", name_of(instance, ENCRYPTION_KEY)), KEY_TOKEN)
    api = text_of(deployed.child("Secret", name_of(instance, KEY_SUFFIX)), KEY_TOKEN)
    names = (CERTIFICATE, PRIVATE_KEY) if tls is not None else ()
    held = deployed.sources.get(tls.secret_ref.name) if tls is not None else None
    pair = tuple(text_of(held, name) for name in names)
    named = tuple(text_of(deployed.sources.get(secret), key) for secret, key in env_secret_refs(instance.spec))
    return pods.Keys(SecretText(encryption), SecretText(api), _secrets(state, deployed), pair, named)


def workload_runs(state: InstanceState, deployed: WorkloadState) -> Decision:
    kind = state.instance.spec.deployment_type
    live = deployed.child(kind, state.instance.metadata.name)
    if rolled_out(live):
        return None
    text = f"{kind} {state.instance.metadata.name} has not rolled out yet"
    return Waiting("Progressing", with_rollout_causes(text, live, deployed.failure), after=ROLLOUT_POLL)


def server_was_probed(state: InstanceState, _deployed: WorkloadState) -> Decision:
    """Requeue if the pod became ready after the observe phase."""
    if state.probe is not None or state.fault:
        return None
    return Waiting("Progressing", "the pod is running; waiting for the first server check", after=1.0)


def ensure_route(state: InstanceState, deployed: WorkloadState) -> Decision:
    desired = render.route_name(state.instance)
    before = state.instance.status.route_name
    former = deployed.child("HTTPRoute", before) if before and before != desired else None
    if former is not None and state.owns(former) and not is_terminating(former):
        return _remove("Route", former)
    if not desired or route_awaits_first_user(state):
        return None
    return _ensure_once(deployed, "Route", lambda: render.route(state.instance, desired))


def route_awaits_first_user(state: InstanceState) -> bool:
    """Whether a new route must wait, because the first visitor of a server without users becomes its administrator."""
    name = render.route_name(state.instance)
    if name is None or state.deployed is None or state.has_users:
        return False
    return state.deployed.child("HTTPRoute", name) is None


def encryption_key_is_unchanged(state: InstanceState, deployed: WorkloadState) -> Decision:
    """Report a changed key without applying it, because the server could not read its data."""
    name = name_of(state.instance, ENCRYPTION_KEY)
    held = text_of(deployed.child("Secret", name), KEY_TOKEN)
    declared = declared_key(state, deployed)
    if held and _pod_reads_key(state):
        message = (
            f'spec.encryptionKey.valueFrom cannot be compared with the key in Secret "{name}", which is still in use:'
            " if they are the same, save a copy of that Secret and delete it"
        )
        return Stalled("EncryptionKeyChanged", message)
    if not isinstance(declared, SecretText) or SecretText(declared.reveal().rstrip("\r\n")) == SecretText(held):
        return None
    message = (
        f'spec.encryptionKey differs from the key in Secret "{name}", which encrypts the data and is still in'
        " use: restore the previous key; if you re-encrypted the data with Pocket-ID's own tool, save a"
        " copy of that Secret, which older backups need, and delete it"
    )
    return Stalled("EncryptionKeyChanged", message)


def text_of(secret: JsonObject | None, key: str) -> str:
    return data_text(secret, key) if secret is not None else ""


def _remove(step: Step, live: JsonObject) -> WriteChild:
    return WriteChild(step, Remove(KINDS[live["kind"]], live))


def _ensure_once(deployed: WorkloadState, step: Step, build: Callable[[], JsonObject]) -> Decision:
    if step in deployed.done:
        return None
    try:
        manifest = build()
        return WriteChild(step, Ensure(KINDS[manifest["kind"]], manifest))
    except TemplateError as error:
        message = f"a template cannot be merged: {error}; fix podTemplate, serviceTemplate or route.template"
        return Stalled("TemplateInvalid", message)


def _not_ours(state: InstanceState, live: JsonObject) -> Outcome | None:
    """Check that a retained object belongs to this instance and is not about to be garbage collected."""
    kind = live["kind"]
    name = live["metadata"]["name"]
    if not is_retained_by(live, state.instance):
        return _foreign(kind, live)
    if is_being_collected(live, state.instance):
        message = f'{kind} "{name}" belongs to a deleted PocketIDInstance with the same name; waiting until it is gone'
        return Waiting("Progressing", message, after=ROLLOUT_POLL)
    return None


def _foreign(kind: str, live: JsonObject) -> Outcome:
    name = live["metadata"]["name"]
    advice = name_conflict_advice(kind, controller_of(live))
    return Stalled("ForeignObject", f'{kind} "{name}" exists and does not belong to this instance. {advice}')


STARTUP_RULES: Final[tuple[Rule, ...]] = (
    stop_if_deleting,
    stop_if_refused,
    inherited_settings_are_recorded,
    data_stays_mounted,
    runtime_is_embedded,
    image_is_chosen,
    image_is_supported,
    image_does_not_downgrade,
    ldap_entries_survive,
    edits_are_safe,
    server_would_start,
    ensure_encryption_key,
    ensure_api_key,
    referenced_secrets_exist,
    ensure_settings,
    ensure_volume,
    ensure_cache,
    ensure_service,
    ensure_workload,
    workload_runs,
    server_was_probed,
)
POST_START_RULES: Final[tuple[Rule, ...]] = (ensure_route, encryption_key_is_unchanged)
