"""Prometheus metrics of the ExternalKeystone controller."""

from typing import Final

from moorage.core.meta import Key
from moorage.runtime.series import Series

READY: Final = Series(
    "gauge",
    "keystone_operator_external_keystone_ready",
    "1 while the ExternalKeystone is Ready, else 0.",
    ("keystone", "namespace"),
)


def ready(key: Key, is_ready: bool) -> None:
    READY.set((key.name, key.namespace), 1 if is_ready else 0)


def forget(key: Key) -> None:
    READY.drop((key.name, key.namespace))
