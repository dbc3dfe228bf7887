"""Node configuration. All durations are in seconds."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from moorage.core.backoff import Backoff
from moorage.core.meta import JsonObject
from moorage.node.images.store import Recipe, default_cache
from moorage.node.network.publish import Publication

HOST_IMAGE = Recipe(("moorage/host",), Path(__file__).parent / "images" / "host")
"""The machine's own `/usr`; for tests, the demo and quick trials."""

_RESTART_BACKOFF = Backoff(base=10.0, cap=300.0, jitter=0.0)


@dataclass(frozen=True, slots=True)
class NodeOptions:
    """Node configuration.

    Attributes:
        recipes: images available to pods. The first match wins, and `moorage/host` is always last.
        cache: the image cache directory.
        name: the node's name.
        say: receives image build progress.
        restart_backoff: the delay between container restarts. The first restart is immediate.
        job_backoff: the delay after a Job's first failed pod. It doubles with each failure.
        steady_after: the run time after which a container's backoff resets.
        resync: the longest interval between syncs of a pod or controller.
        publications: Services to serve on chosen host addresses.
        hold: returns why a pod or a Deployment must not start yet, or "". Call `Node.sync_all` when that changes.
    """

    recipes: Sequence[Recipe] = ()
    cache: Path = field(default_factory=default_cache)
    name: str = "local"
    say: Callable[[str], None] = lambda _message: None
    restart_backoff: Backoff = _RESTART_BACKOFF
    job_backoff: float = 10.0
    steady_after: float = 600.0
    resync: float = 300.0
    publications: Sequence[Publication] = ()
    hold: Callable[[JsonObject], str] = lambda _obj: ""
