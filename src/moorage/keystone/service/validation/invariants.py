"""The rules that a reconcile relies on, checked both at admission and during the reconcile."""

from collections.abc import Iterator

from moorage.keystone.types.service import Keystone, KeystoneSpec
from moorage.openstack import validation
from moorage.openstack.workloads.disruption import check_budget
from moorage.schema.fielderror import FieldError, forbidden


def schedules(spec: KeystoneSpec) -> Iterator[tuple[str, str]]:
    yield "spec.fernet.rotationSchedule", spec.fernet.rotation_schedule
    yield "spec.credentialKeys.rotationSchedule", spec.credential_keys.rotation_schedule
    if spec.trust_flush is not None:
        yield "spec.trustFlush.schedule", spec.trust_flush.schedule
    if spec.password_rotation is not None:
        yield "spec.passwordRotation.schedule", spec.password_rotation.schedule


def bad_schedules(spec: KeystoneSpec) -> Iterator[FieldError]:
    """Reject schedules that are not five-field cron expressions or that never fire."""
    for path, text in schedules(spec):
        yield from validation.check_schedule(path, text)


def bad_budget(spec: KeystoneSpec) -> Iterator[FieldError]:
    return check_budget(spec.pod_disruption_budget, spec.replica_range[0])


def errors(keystone: Keystone) -> list[FieldError]:
    spec = keystone.spec
    found = [*bad_schedules(spec), *validation.check_database(spec.database), *validation.check_gateway(spec.gateway)]
    found.extend(bad_budget(spec))
    if spec.database.embedded is not None and spec.replicas != 1:
        found.append(forbidden("spec.deployment.replicas", "an embedded database needs exactly one replica"))
    return found
