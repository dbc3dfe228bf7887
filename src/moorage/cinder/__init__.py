"""The Cinder, CinderBackend and CinderBackupBackend resources and their controllers.

Modules load lazily, so that `moorage lint` does not import the HTTP stack.
"""

from typing import Final

from moorage.runtime.system import System

SYSTEM: Final = System(
    __name__, {"Cinder": "service", "CinderBackend": "backend", "CinderBackupBackend": "backup_backend"}, access="rbac"
)
