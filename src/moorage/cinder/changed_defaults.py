"""List the defaults of this release that change a running Cinder, for `moorage lint --upgrade`."""

from collections.abc import Iterator

from moorage.core.changed_defaults import ChangedDefault

from .service.config import policy_defaults
from .types.service import CinderSpec


def of_cinder(spec: CinderSpec) -> Iterator[ChangedDefault]:
    if policy_defaults.relies_on_default(spec, spec.open_stack_release):
        effect = "changing volumes now needs the role member. A running Cinder keeps its old policy, and reports that"
        yield ChangedDefault(policy_defaults.PATH, effect, f'{policy_defaults.OPTION}: "false"')
