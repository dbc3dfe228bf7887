"""The Keystone, ExternalKeystone, KeystoneIdentityBackend and KeystoneProject resources and their controllers."""

from typing import Final

from moorage.runtime.system import System

_FOLDERS: Final = {
    "Keystone": "service",
    "KeystoneIdentityBackend": "backend",
    "ExternalKeystone": "external",
    "KeystoneProject": "project",
}
SYSTEM: Final = System(__name__, _FOLDERS, access="service.rbac")
