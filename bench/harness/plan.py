"""Immutable settings shared by all benchmarks of a run."""

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from bench.harness.table import PAIRS_OF_A_LEAD


@dataclass(frozen=True, slots=True)
class Plan:
    """The settings of one run.

    Attributes:
        folder: scratch space on the disk being measured.
        seconds: duration of one run under load.
        repetitions: runs of each side, alternating.
        scale: multiplier for object counts; 1 is full size.
        peer_url, peer_token: an existing kube-apiserver. If empty, one is started.
        peer_command: the command that starts the kopf operator; {namespace} and {file} are filled in.
        without_kopf: measure only Moorage in `converge` and `pocketid`.
    """

    folder: Path
    seconds: float = 1.0
    repetitions: int = 9
    scale: float = 1.0
    peer_url: str = ""
    peer_token: str = ""
    peer_command: str = ""
    without_kopf: bool = False

    @property
    def long_repetitions(self) -> int:
        """The repetitions of a run that takes minutes."""
        return max(1, self.repetitions // 3)

    @property
    def headline_repetitions(self) -> int:
        """The repetitions of a long run whose ratio is a headline figure, and therefore needs a range."""
        return max(self.long_repetitions, min(3, self.repetitions))

    @property
    def close_repetitions(self) -> int:
        """The repetitions of a long run whose sides are so close that noise can reverse their order."""
        return PAIRS_OF_A_LEAD if self.repetitions >= 3 else self.repetitions

    def count(self, full_size: int) -> int:
        """Apply `scale` to an object count."""
        return max(10, int(full_size * self.scale))


def alternated[Side](sides: Sequence[Side], repetition: int) -> Sequence[Side]:
    """Reverse the order in every second repetition, so that a drift in the machine's speed favours no side."""
    return sides[::-1] if repetition % 2 else sides
