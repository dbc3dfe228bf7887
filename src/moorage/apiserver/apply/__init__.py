"""Server-side apply and field ownership (`metadata.managedFields`), as pure functions.

As in Kubernetes, a write is defaulted and passed to `track_update`, or passed to `apply_object` and then defaulted. The
kind's strategy runs next, and `settled` last. Fields that the strategy sets have no owner.
"""

from moorage.apiserver.apply.merge import ApplyConflict, ApplyInvalid, apply_object
from moorage.apiserver.apply.track import settled, track_update
from moorage.apiserver.apply.values import BadValue
from moorage.schema.patch.types import TypeMap

__all__ = ["ApplyConflict", "ApplyInvalid", "BadValue", "TypeMap", "apply_object", "settled", "track_update"]
