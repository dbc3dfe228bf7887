"""Give the volume services access to each other's storage, so that volumes can move between backends.

All volume pods mount one Secret, which the kubelet updates in place. An edit of one backend so restarts no other.
"""

from moorage.cinder.service.backends.storage_access import StorageAccess
from moorage.cinder.types.service import Cinder
from moorage.cinder.workload.exports import LIST_KEY
from moorage.cinder.workload.names import MIGRATION
from moorage.core.meta import JsonObject


def migration_secret(cinder: Cinder, access: StorageAccess) -> JsonObject | None:
    destinations = cinder.spec.volume.migrate_to or ()
    data = {**access.keyrings, **access.configs} if "RBD" in destinations else {}
    if "NFS" in destinations:
        data[LIST_KEY] = access.export_list
    return cinder.instance.secret(MIGRATION, data) if destinations else None
