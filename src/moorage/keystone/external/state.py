"""The observed state of an ExternalKeystone."""

from dataclasses import dataclass, field

from moorage.core.conditions import Condition
from moorage.core.health import Check
from moorage.keystone.delivery.assembly.attached import ExcludedBackend
from moorage.keystone.types.external import ExternalKeystone
from moorage.runtime.children import Create, Ensure, Refusal


@dataclass(frozen=True)
class ExternalState:
    """The state of one reconcile.

    Args:
        api: the condition APIReady.
        rejected_credential: identifies the password that Keystone rejected, if it did.
        generations: the generation of each attached backend, by name.
        excluded: the backends whose current settings are not in the Secrets.
        writes: what is left to do for the Secrets.
        projects: the names of its KeystoneProjects, while it is being deleted.
        refusal: why a Secret could not be written.
    """

    keystone: ExternalKeystone
    api: Condition
    rejected_credential: str = ""
    generations: dict[str, int] = field(default_factory=dict)
    excluded: tuple[ExcludedBackend, ...] = ()
    writes: tuple[Ensure | Create, ...] = ()
    refusal: Refusal[str] | None = None
    checks: tuple[Check, ...] = ()
    projects: tuple[str, ...] = ()
