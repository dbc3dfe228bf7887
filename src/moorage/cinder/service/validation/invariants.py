"""The rules that a reconcile relies on, checked both at admission and during the reconcile."""

from collections.abc import Iterator

from moorage.cinder.types.service import CinderSpec
from moorage.openstack import validation
from moorage.openstack.workloads.disruption import check_budget
from moorage.schema.fielderror import FieldError


def errors(spec: CinderSpec) -> Iterator[FieldError]:
    yield from validation.check_database(spec.database)
    yield from validation.check_gateway(spec.gateway)
    yield from validation.check_schedule("spec.dbPurge.schedule", spec.db_purge.schedule)
    yield from check_budget(spec.pod_disruption_budget, spec.min_replicas)
