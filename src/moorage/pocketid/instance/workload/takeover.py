"""Rules that protect an existing server's data and settings, including a server deployed by pocket-id-operator."""

from collections.abc import Iterator
from typing import Final

from moorage.core.meta import JsonObject, annotations_of, text_at, value_at
from moorage.core.outcome import Outcome, Stalled, Waiting
from moorage.pocketid.instance.state import InstanceState, RetainClaim, WorkloadState
from moorage.pocketid.rest.version import Version
from moorage.pocketid.types.instance import PocketIDInstance
from moorage.runtime.drift import APPLIED

from . import ldap, pods, security
from .children import DATA, ENCRYPTION_KEY, name_of
from .environment import has_implicit_proxies
from .images import is_newer, series_of_image
from .version_3 import TRUE

_DISTROLESS_UID: Final = 65532


def own_workload(state: InstanceState, deployed: WorkloadState) -> JsonObject | None:
    live = deployed.child(state.instance.spec.deployment_type, state.instance.metadata.name)
    return live if live is not None and state.owns(live) else None


def _running_env(state: InstanceState, deployed: WorkloadState) -> dict[str, str]:
    live = own_workload(state, deployed)
    return {} if live is None else pods.server_env(live["spec"]["template"])


def running_image(state: InstanceState, deployed: WorkloadState) -> str:
    live = own_workload(state, deployed)
    return "" if live is None else str(pods.server_container(live["spec"]["template"]).get("image", ""))


def is_takeover(state: InstanceState, deployed: WorkloadState) -> bool:
    """Whether another operator was the last to deploy this instance."""
    live = own_workload(state, deployed)
    status = state.instance.status
    if live is not None:
        return APPLIED not in annotations_of(live)
    return bool(status.version or status.static_api_key_secret_name) and not status.encryption_key_secret_name


def runs_with_external_key(state: InstanceState, deployed: WorkloadState) -> bool:
    """Whether the server takes its encryption key from somewhere other than the operator's Secret."""
    live = own_workload(state, deployed)
    env = (pods.server_container(live["spec"]["template"]).get("env") or ()) if live is not None else ()
    sources = (text_at(item, "valueFrom", "secretKeyRef", "name") for item in env if item["name"] == "ENCRYPTION_KEY")
    return any(name != name_of(state.instance, ENCRYPTION_KEY) for name in sources)


def inherited_settings(state: InstanceState, deployed: WorkloadState) -> tuple[str, ...]:
    """Return the server defaults that were in effect at takeover and that the stored spec would turn off."""
    recorded = state.instance.status.inherited_settings or ()
    found = recorded if recorded or not is_takeover(state, deployed) else tuple(_running_defaults(state, deployed))
    return tuple(dict.fromkeys((*found, *_image_user(state, deployed))))


def _running_defaults(state: InstanceState, deployed: WorkloadState) -> Iterator[str]:
    spec = state.instance.spec
    env = _running_env(state, deployed)
    live = own_workload(state, deployed)

    if env.get("UI_CONFIG_DISABLED") not in TRUE and _has_run_version_3(state, deployed):
        yield "AdminPageDefaults"
    elif not spec.declares_settings and env.get("UI_CONFIG_DISABLED") != "true":
        yield "AdminPage"
    if spec.ldap is not None and not spec.ldap.soft_delete_users and env.get("LDAP_SOFT_DELETE_USERS") != "false":
        yield "LDAPSoftDelete"

    if live is None:
        return
    if has_implicit_proxies(spec) and env.get("TRUST_PROXY", "false") != "false":
        yield "PrivateProxies"
    if "HOST" not in env:
        yield "AllAddresses"

    running = live["spec"]["template"]["spec"].get("securityContext") or {}
    ours = {**dict.fromkeys(security.ID_FIELDS, security.UID), **(spec.pod_security_context or {})}
    yield from (f"{name}={running[name]}" for name in security.ID_FIELDS if running.get(name) not in (None, ours[name]))


def _has_run_version_3(state: InstanceState, deployed: WorkloadState) -> bool:
    reported = Version.of(state.instance.status.version or "").number or ()
    return is_newer(series_of_image(running_image(state, deployed)) or reported, (2,))


def _image_user(state: InstanceState, deployed: WorkloadState) -> tuple[str, ...]:
    """Keep the user of a distroless image that runs without a user ID, because it owns the files on the volume."""
    live = own_workload(state, deployed)
    if live is None or "runAsUser" in (state.instance.spec.pod_security_context or {}):
        return ()
    template = live["spec"]["template"]
    container = pods.server_container(template)
    has_id = any(value_at(owner, "securityContext", "runAsUser") is not None for owner in (template["spec"], container))
    is_distroless = "distroless" in container.get("image", "") or _has_run_version_3(state, deployed)
    return (f"runAsUser={_DISTROLESS_UID}",) if is_distroless and not has_id else ()


def with_live_selector(state: InstanceState, deployed: WorkloadState, manifest: JsonObject) -> JsonObject:
    """Keep the selector of an existing workload, which is immutable, and label the pods to match."""
    live = own_workload(state, deployed)
    if live is None:
        return manifest
    selector = live["spec"]["selector"]
    template = manifest["spec"]["template"]
    labels = {**(selector.get("matchLabels") or {}), **template["metadata"]["labels"]}
    template = {**template, "metadata": {**template["metadata"], "labels": labels}}
    return {**manifest, "spec": {**manifest["spec"], "selector": selector, "template": template}}


def claims_are_retained(state: InstanceState, deployed: WorkloadState) -> RetainClaim | None:
    """Detach claims that garbage collection would delete with the instance regardless of `deletionPolicy`."""
    if state.instance.metadata.deletion_timestamp and state.instance.spec.deletion_policy == "Delete":
        return None
    return RetainClaim(deployed.controlled_claims[0]) if deployed.controlled_claims else None


def inherited_settings_are_recorded(state: InstanceState, deployed: WorkloadState) -> Outcome | None:
    """Write the status first, because updating the workload erases the evidence."""
    if inherited_settings(state, deployed) != (state.instance.status.inherited_settings or ()):
        return Waiting("Progressing", "recording the settings of the existing server", after=0.0)
    return None


def data_stays_mounted(state: InstanceState, deployed: WorkloadState) -> Outcome | None:
    """Stall a takeover that would restart another operator's server on an empty volume."""
    live = own_workload(state, deployed)
    spec = state.instance.spec
    if live is None or not is_takeover(state, deployed):
        return None
    workload = f'{live["kind"]} "{name_of(state.instance)}"'
    volume = _data_volume(live, spec.volume.path)
    claim = volume.get("persistentVolumeClaim", {}).get("claimName")
    desired = (spec.volume.existing_claim or name_of(state.instance, DATA)) if spec.volume.enabled else None
    if claim and claim != desired:
        return Stalled(
            "TakeoverBlocked",
            f'spec.persistence.existingClaim: {workload} keeps its data in PersistentVolumeClaim "{claim}", which'
            " must stay mounted; set this field to that name and enable persistence",
        )
    if (not volume or "emptyDir" in volume) and "DB_CONNECTION_STRING" not in _running_env(state, deployed):
        return Stalled(
            "TakeoverBlocked",
            f"spec.persistence: {workload} has no persistent volume, so a restart would erase its database; export"
            f" the data you need, then delete the {live['kind']} to continue",
        )
    return None


def runtime_is_embedded(state: InstanceState, deployed: WorkloadState) -> Outcome | None:
    """Stall the takeover of a server whose settings and sessions are in a standalone Francis runtime."""
    runtime = _running_env(state, deployed).get("FRANCIS_RUNTIME_ADDRESS") or "embedded"
    if runtime == "embedded" or not is_takeover(state, deployed):
        return None
    message = (
        "spec.francis: the server keeps its settings in a standalone Francis runtime, which Moorage does not support;"
        " move them to the embedded runtime first, or run the server yourself and declare it with spec.external"
    )
    return Stalled("TakeoverBlocked", message)


def _data_volume(workload: JsonObject, path: str) -> JsonObject:
    spec = workload["spec"]
    mounts = pods.server_container(spec["template"]).get("volumeMounts") or ()
    name = next((item["name"] for item in mounts if item["mountPath"].rstrip("/") == path.rstrip("/")), None)
    if any(item["metadata"]["name"] == name for item in spec.get("volumeClaimTemplates") or ()):
        return {"persistentVolumeClaim": {"claimName": f"{name}-{workload['metadata']['name']}-0"}}
    return next((item for item in spec["template"]["spec"].get("volumes") or () if item["name"] == name), {})


def lost_ldap_identifiers(state: InstanceState, deployed: WorkloadState, desired: PocketIDInstance) -> list[str]:
    """Explain each identifier without which the LDAP sync would remove entries. A new server has none to lose."""
    running = _running_env(state, deployed)
    if not running and not state.instance.status.version:
        return []
    return [
        ldap.ADVICE[name]
        for name in ldap.missing_identifiers(pods.desired_env(desired))
        # Syncing users without groups is legitimate, unless groups were synced before.
        if running.get(name) or (name == ldap.USER_ID and name not in ldap.missing_identifiers(running))
    ]
