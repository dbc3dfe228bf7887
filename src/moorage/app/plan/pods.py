"""Stand in for the cluster of a deployed Keystone, whose pods are ready and mount approved files at once."""

from base64 import b64encode
from collections.abc import Mapping
from dataclasses import replace
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Final, cast

from moorage.core.addresses import Network
from moorage.core.meta import JsonObject, Key, key_of, text_at
from moorage.core.timestamps import format_timestamp
from moorage.keystone.backend.decide import AnyState
from moorage.keystone.backend_settings.render import Projected
from moorage.keystone.backend_settings.render_inputs import STAND_IN
from moorage.keystone.delivery.inputs.observe_files import VOLUMES
from moorage.keystone.key_pair import generate_pair
from moorage.keystone.types.backend import KIND as BACKEND
from moorage.keystone.types.external import DOMAINS_SUFFIX
from moorage.keystone.types.external import KIND as EXTERNAL
from moorage.keystone.types.project import KIND as PROJECT
from moorage.kube.resources import DEPLOYMENTS, SECRETS
from moorage.runtime.context import ReconcileContext
from moorage.runtime.lockouts import Lockouts

from .file_changes import FileComparison
from .overlay import Overlay
from .resources import Objects, Resources, created
from .simulation import Simulation
from .stand_ins import with_stand_ins

if TYPE_CHECKING:
    from moorage.runtime.workload_http import WorkloadHttp

type MountedFiles = dict[Key, Mapping[str, bytes]]
"""The files in the pods, by backend."""

_ADMIN_SECRET: Final = "moorage-plan-credential"  # noqa: S105  a Secret's name


def resources_of(keystone: JsonObject, attached: Objects, given: Objects, files: MountedFiles, url: str) -> Resources:
    """Build the input of a simulation. `given` has the manifests' Secrets."""
    key = key_of(keystone)
    backends = [obj for obj in attached.values() if obj["kind"] == BACKEND.kind]
    projects = [obj for obj in attached.values() if obj["kind"] == PROJECT.kind]

    secrets = [
        *(created(obj) for obj in given.values() if obj["kind"] == SECRETS.kind),
        _secret(key, _ADMIN_SECRET, {"password": STAND_IN.encode()}),
        _mounted(key, files),
    ]

    # The report and the comparison of files take the cloud's name and address from an ExternalKeystone.
    spec = {"authURL": url, "adminCredential": {"passwordSecretRef": {"name": _ADMIN_SECRET}}}
    address = _object(EXTERNAL.resource.api_version, EXTERNAL.kind, key, spec=spec)

    resources = Resources(address, backends, secrets, set(map(key_of, backends)), has_status=True, elsewhere=[])
    resources.projects = projects
    resources.declared_projects = set(map(key_of, projects))
    resources.deployed = [_running(keystone), _deployment(key)]
    return _with_directory_cas(with_stand_ins(resources))


def _object(api_version: str, kind: str, key: Key, **fields: JsonObject) -> JsonObject:
    metadata = {"name": key.name, "namespace": key.namespace}
    return created({"apiVersion": api_version, "kind": kind, "metadata": metadata, **fields})


def _secret(keystone: Key, name: str, values: Mapping[str, bytes]) -> JsonObject:
    data = {name: b64encode(value).decode() for name, value in values.items()}
    return _object(SECRETS.api_version, SECRETS.kind, keystone._replace(name=name), data=data)


def _mounted(keystone: Key, files: MountedFiles) -> JsonObject:
    merged = {name: content for own in files.values() for name, content in own.items()}
    return _secret(keystone, keystone.name + DOMAINS_SUFFIX, merged)


def _running(keystone: JsonObject) -> JsonObject:
    bootstrap = keystone["spec"]["bootstrap"] | {"adminPasswordSecretRef": {"name": _ADMIN_SECRET}}
    ready = {"type": "KeystoneAPIReady", "status": "True", "reason": "Assumed", "message": ""}
    ready["lastTransitionTime"] = format_timestamp(datetime.now(UTC))
    return created(keystone) | {"spec": keystone["spec"] | {"bootstrap": bootstrap}, "status": {"conditions": [ready]}}


def _deployment(keystone: Key) -> JsonObject:
    secret = {"secretName": keystone.name + DOMAINS_SUFFIX}
    pod = {"spec": {"volumes": [{"name": volume, "secret": secret} for volume in set(VOLUMES.values())]}}
    counts = ("observedGeneration", "replicas", "updatedReplicas", "readyReplicas", "availableReplicas")

    spec = {"replicas": 1, "template": pod}
    return _object(DEPLOYMENTS.api_version, DEPLOYMENTS.kind, keystone, spec=spec, status=dict.fromkeys(counts, 1))


def _with_directory_cas(resources: Resources) -> Resources:
    """Add a stand-in for each directory's missing CA bundle."""
    secrets = {key_of(obj): obj for obj in resources.secrets}

    for obj in resources.backends:
        key = key_of(obj)._replace(name=text_at(obj, "spec", "ldap", "tls", "caBundleSecretRef", "name"))
        data = secrets.get(key, {}).get("data", {})
        if key.name and "ca.crt" not in data:
            stand_in = _secret(key, key.name, {"ca.crt": generate_pair(STAND_IN, datetime.now(UTC)).certificate})
            secrets[key] = stand_in | {"data": data | stand_in["data"]}

    return replace(resources, secrets=list(secrets.values()))


class DeployedSimulation(Simulation):
    """Does the work of the Keystone's controller, and keeps `files` up to date.

    `is_edit` is false for the old manifests, whose files the real pods already have.
    """

    def __init__(
        self, resources: Resources, cloud: Overlay, files: MountedFiles, allowed: tuple[Network, ...], *, is_edit: bool
    ) -> None:
        super().__init__(resources, cloud, FileComparison(resources, ()), allowed, Lockouts())

        # Requests to the cluster's Services must go to the overlay too. These controllers use only its `server`.
        self.ctx.proxy = cast("WorkloadHttp", cloud)
        self._mounted = files
        self._is_edit = is_edit

    async def observe(self, ctx: ReconcileContext, key: Key) -> AnyState | None:
        state = await super().observe(ctx, key)
        if state is None:
            return None

        is_approved = bool(state.proposal and state.proposal.revision) and not state.conflicting
        if state.terminating:
            files: Mapping[str, bytes] = {}
        elif isinstance(state.desired, Projected) and is_approved:
            files = state.desired.files
        else:
            return state

        if files == self._mounted.get(key, {}):
            return state

        if state.in_effect.spec.ldap and files and self._is_edit and self._has_new_options(key, files):
            # The real Keystone still looks up groups with the old file.
            self._cloud.installed_files.add(state.domain_id)

        self._mounted[key] = files
        await self.store.apply(SECRETS, _mounted(key_of(self._resources.keystone), self._mounted))
        return await super().observe(ctx, key)

    def _has_new_options(self, key: Key, files: Mapping[str, bytes]) -> bool:
        mounted = self._mounted.get(key, {})
        return any(content != mounted.get(name) for name, content in files.items() if name.endswith(".conf"))
