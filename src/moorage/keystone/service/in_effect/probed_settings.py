"""The settings of a Keystone that the operator probes before an edit of them rolls out. `probe_gate` decides."""

from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Final, NamedTuple
from urllib.parse import urlsplit

from moorage.core.urls import url_fault
from moorage.keystone.service.render import Inputs
from moorage.keystone.types.service import PROFILE, PUBLIC_ENDPOINT_READY
from moorage.openstack.workloads import public_endpoint
from moorage.runtime.context import ReconcileContext
from moorage.runtime.probes import Probe


class Values(NamedTuple):
    in_effect: str
    declared: str


@dataclass(frozen=True, slots=True)
class ProbedSetting:
    """Everything that differs between such settings.

    Args:
        name: one CamelCase word, which names the probes.
        condition: is False while an edit is tested or held back.
        revision_prefix: starts the value of the annotation that forces an edit.
        values: returns None if there is nothing to compare. It must read the value in effect from the cluster, so that
            a hold survives a restart.
        keep: returns the inputs with the value in effect in place of the declared one.
        probe: tests one value under the given name. Its last argument says whether that is the declared value.
        is_monitored: a health check probes the value in effect under the same name, so that probe must keep running.
    """

    name: str
    field: str
    condition: str
    revision_prefix: str
    values: Callable[[Inputs], Values | None]
    keep: Callable[[Inputs, str], Inputs]
    probe: Callable[[ReconcileContext, str, str, bool], Probe]
    is_monitored: bool = False


def url_probe(ctx: ReconcileContext, name: str, url: str, is_settled: bool) -> Probe:
    """Request Keystone's version document. With `is_settled`, a 404 is a definite error."""
    published = public_endpoint.is_published(ctx, url, PROFILE.port)
    return public_endpoint.public_endpoint_probe(ctx.http, url, settled=is_settled, name=name, published=published)


def _public_endpoints(inputs: Inputs) -> Values | None:
    keystone = inputs.keystone
    in_effect = keystone.status.endpoint
    declared = keystone.public_endpoint
    if in_effect is None or url_fault(in_effect) or keystone.internal_endpoint in (in_effect, declared):
        return None

    # A route moves to its new host name at once, which leaves no working address to keep.
    gateway = keystone.spec.gateway
    moves_route = gateway is not None and gateway.hostname != urlsplit(in_effect).hostname
    return None if moves_route else Values(in_effect, declared)


PROBED_SETTINGS: Final = (
    ProbedSetting(
        name=public_endpoint.NAME,
        field="spec.bootstrap.publicEndpoint",
        condition=PUBLIC_ENDPOINT_READY,
        revision_prefix="endpoint",
        values=_public_endpoints,
        keep=lambda inputs, _served: replace(inputs, keystone=inputs.keystone.with_endpoint_in_effect()),
        probe=url_probe,
        is_monitored=True,
    ),
)
