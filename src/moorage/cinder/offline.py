"""Render Cinders and their backends from files, for `moorage render` and `moorage diff`."""

from collections.abc import Iterable, Iterator, Sequence

from moorage.cinder.service.observe import vertical_autoscalers
from moorage.cinder.service.storage.access import migration_secret
from moorage.core.meta import JsonObject, Key, key_of
from moorage.core.outcome import Stalled
from moorage.core.secret import SecretText
from moorage.core.secret_data import SecretFault
from moorage.openstack.external.rules import common_features
from moorage.openstack.offline import Output, References, Rendered, identified
from moorage.openstack.trial.connection import Connection, files_secret
from moorage.openstack.trial.database import static_account
from moorage.openstack.trial.decide import in_effect_suffix
from moorage.openstack.workloads import manifests as workloads
from moorage.render.bundle import Bundle

from . import ceph
from .backend import manifests as backend_manifests
from .backend.render import Unrenderable, render_files
from .indices import parent_key
from .service.connections.credentials import Secrets, secret_names
from .service.in_effect.connections import trials_of
from .service.manifests import control_plane
from .service.manifests.backup import BackupFiles, backup_deployment, backup_files
from .service.manifests.network import network_policy
from .service.render import SharedObjects, render_shared
from .service.storage.access import MountedFiles, storage_access
from .service.storage.attached import AttachedBackend
from .service.storage.backup_target import BackupTarget, backup_target
from .types.backend import KIND as BACKEND
from .types.backend import CinderBackend
from .types.backup_backend import KIND as BACKUP_BACKEND
from .types.service import KIND as CINDER
from .types.service import Cinder
from .workload.baseline import Baseline


def render(objects: Sequence[JsonObject], others: Iterable[JsonObject]) -> Rendered:
    """Render the children of the admitted Cinders and their backends, with the Secrets and ConfigMaps in `others`."""
    references = References(others)
    output = Output()
    cinders = {key_of(obj): CINDER.parse(obj).resolved() for obj in _of_kind(objects, CINDER.kind)}
    attached: dict[Key, list[AttachedBackend]] = {key: [] for key in cinders}
    files: dict[Key, Bundle] = {}

    for obj in _of_kind(objects, BACKEND.kind):
        backend = BACKEND.parse(obj)
        parent = backend.key._replace(name=backend.spec.cinder_ref.name)
        found = _backend_files(backend, references)
        if isinstance(found, Bundle):
            files[backend.key] = found
            output.add_files(backend.metadata.namespace, found)
        else:
            output.skip(BACKEND.kind, backend.key, found)

        if parent in cinders:
            service = {"phase": "Projected" if isinstance(found, Bundle) else "Skipped"}
            attached[parent].append(AttachedBackend({**obj, "status": {"volumeService": service}}))
        elif isinstance(found, Bundle):
            output.skip(BACKEND.kind, backend.key, f'Cinder "{parent.name}" is not among the files, or was refused')

    targets: dict[Key, list[JsonObject]] = {key: [] for key in cinders}
    for obj in _of_kind(objects, BACKUP_BACKEND.kind):
        if (parent := parent_key(obj)) in cinders:
            targets[parent].append(obj)
        else:
            output.skip(
                BACKUP_BACKEND.kind, key_of(obj), f'Cinder "{parent.name}" is not among the files, or was refused'
            )

    for key, cinder in cinders.items():
        mounted = {item.name: files[name].data for item in attached[key] if (name := key_of(item.stored)) in files}
        baseline = _render_cinder(
            cinder, attached[key], mounted, backup_target(cinder, targets[key]), references, output
        )
        for item in attached[key]:
            backend = BACKEND.parse({**item.stored, "status": {}})
            if baseline is not None and (bundle := files.get(backend.key)):
                output.children.append(backend_manifests.projection_secret(cinder, backend, bundle))
                output.children.append(backend_manifests.volume_deployment(cinder, backend, baseline, bundle.name))

        deployments = (child for child in output.children if child["kind"] == "Deployment")
        output.children += filter(None, (need.manifest for need in vertical_autoscalers(cinder, deployments).needs))
    return output.result()


def _of_kind(objects: Sequence[JsonObject], kind: str) -> list[JsonObject]:
    return sorted((identified(obj) for obj in objects if obj["kind"] == kind), key=key_of)


def _backend_files(backend: CinderBackend, references: References) -> Bundle | str:
    key: SecretText | SecretFault | None = None
    if backend.spec.rbd is not None:
        name = backend.spec.rbd.key_secret_ref.name
        key = ceph.read_key(references.secret(backend.metadata.namespace, name), name)
    if isinstance(key, SecretFault):
        return str(key)
    found = render_files(backend, key)
    return found.cause if isinstance(found, Unrenderable) else found


def _render_cinder(
    cinder: Cinder,
    backends: Sequence[AttachedBackend],
    mounted: MountedFiles,
    target: BackupTarget | None,
    references: References,
    output: Output,
) -> Baseline | None:
    spec = cinder.spec
    namespace = cinder.metadata.namespace
    names = [*secret_names(spec), *([target.pool.key_secret_ref.name] if target and target.pool else [])]
    secrets: Secrets = {name: references.secret(namespace, name) for name in names}
    policy = spec.policy_overrides.config_map_ref if spec.policy_overrides else None

    trials = trials_of(cinder, secrets, {}, deployed=False)
    in_effect = trials.applied_to(cinder)
    shared = render_shared(
        in_effect,
        trials.credentials(),
        secrets,
        references.config_map(namespace, policy.name if policy else None),
        spec.open_stack_release,
    )
    if not isinstance(shared, SharedObjects):
        output.skip(CINDER.kind, cinder.key, shared.outcome.message)
        return None

    output.add_files(namespace, shared.config)
    output.children += [action.manifest for action in shared.children(cinder)]
    output.children += [
        files_secret(cinder.instance, in_effect_suffix(trial.name), trial.declared.files)
        for trial in trials
        if isinstance(trial.declared, Connection)
    ]
    output.children += filter(None, _workloads(in_effect, shared.baseline))
    account = static_account(cinder.instance, secrets, {}, deployed=False)
    for feature in common_features(cinder.instance, spec, account).values():
        output.children += filter(None, (need.manifest for need in feature.needs))
    output.children += filter(
        None,
        [
            network_policy(cinder, backends, target, shared.baseline.brokers),
            migration_secret(cinder, storage_access(backends, mounted)),
        ],
    )

    backup = backup_files(cinder, target, backends, mounted, secrets) if target else None
    if isinstance(backup, BackupFiles):
        output.add_files(namespace, backup.bundle)
        output.children.append(backup.bundle.secret(namespace, cinder.ref, cinder.instance.labels))
        output.children.append(backup_deployment(in_effect, shared.baseline, backup))
    elif backup is not None:
        output.skip(CINDER.kind, cinder.key, backup.message if isinstance(backup, Stalled) else str(backup))
    return shared.baseline


def _workloads(cinder: Cinder, baseline: Baseline) -> Iterator[JsonObject | None]:
    for build in (
        control_plane.db_sync,
        control_plane.bootstrap,
        control_plane.scheduler,
        control_plane.api,
        control_plane.db_purge,
    ):
        yield build(cinder, baseline)
    yield workloads.service(cinder.instance)
    yield control_plane.disruption_budget(cinder)
