"""The findings in the status of a Cinder or a backend."""

from typing import Any

from moorage.schema.model import Model, field


class FindingStatus(Model):
    """The findings of one kind."""

    id: str = field(doc="The kind, as `moorage cinder audit` names it.")
    severity: str = field(doc="broken, verify or stale.")
    count: int = field(doc="Number of affected objects. At most 100 volumes in each state are counted.", format="int32")
    message: str = field(doc="The first ten objects, and what is wrong with each.")
    fix: str = field(doc="The repair.")


def findings_field() -> Any:
    return field(None, doc="Faults in Cinder's database, most severe first. Absent while it was not checked.")
