"""Read the results that a trial's pod reports in its exit code.

The code is 0 if the declared settings pass. Otherwise its three digits are 2, the `Outcome` of the declared settings
and that of those in effect. No signal or crash gives such a code.
"""

from collections.abc import Iterable
from enum import IntEnum
from itertools import product
from typing import Final, NamedTuple

from moorage.core.health import Result
from moorage.core.meta import JsonObject, status_of, value_at


class Outcome(IntEnum):
    PASSED = 0
    FAILED = 1
    UNREACHABLE = 2
    CREDENTIAL_REFUSED = 3
    INCOMPLETE = 4
    """The server can be used, but something that was sought is missing."""
    STRANDS_DATA = 5
    """The settings would leave data behind, or may. Those in effect are then reported as passed, so that they stay."""

    @property
    def result(self) -> Result:
        return Result.__members__.get(self.name, Result.FAILED)


class Results(NamedTuple):
    declared: Outcome
    in_effect: Outcome

    @property
    def exit_code(self) -> int:
        return 0 if self.declared is Outcome.PASSED else 200 + 10 * self.declared + self.in_effect


_BY_EXIT_CODE: Final = {results.exit_code: results for results in map(Results._make, product(Outcome, Outcome))}


def reported_results(pods: Iterable[JsonObject]) -> dict[str, Results]:
    """Return the results of failed trials by the Job's UID, because the next Job has the same name."""
    found: dict[str, Results] = {}
    for pod in pods:
        for container in status_of(pod).get("containerStatuses") or ():
            code = value_at(container, "state", "terminated", "exitCode")
            if code and code in _BY_EXIT_CODE:
                found |= {owner["uid"]: _BY_EXIT_CODE[code] for owner in pod["metadata"].get("ownerReferences", ())}

    return found
