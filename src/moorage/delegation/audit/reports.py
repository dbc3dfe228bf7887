"""While a store is marked as rolled back, each node reports whether it misses any changes.

meta/rolled_back/{node name}   the node's report
"""

from collections.abc import Iterable
from typing import Final

from moorage.delegation.models import Record

from .checkpoint import ChangeId
from .node_identity import NodeIdentity

REPORTS: Final = "meta/rolled_back/"


class NodeReport(Record):
    node: NodeIdentity
    missing: list[ChangeId]
    shares_history: bool
    """Whether the node knows any change of this store. If not, it may have served another store that had no ID."""

    @property
    def key(self) -> str:
        return REPORTS + self.node.name


def parse_reports(entries: Iterable[tuple[str, bytes]]) -> list[NodeReport]:
    return [NodeReport.model_validate_json(value) for key, value in entries if key.startswith(REPORTS)]
