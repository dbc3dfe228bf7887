"""Choose between quorum and classic queues.

RabbitMQ 4.3 refuses oslo.messaging's classic queues. But no broker converts a queue or an exchange that exists, so a
Cinder keeps the type that it started with until its spec names another.
"""

from collections.abc import Iterable, Iterator
from typing import Final

from moorage.cinder.types.service import CinderSpec, QueueType
from moorage.cinder.workload.baseline import baseline_of
from moorage.core.meta import JsonObject
from moorage.core.secret_data import secret_bytes
from moorage.openstack.config.option_types import FALSE_WORDS
from moorage.openstack.config.options import normalized

SECTION: Final = "oslo_messaging_rabbit"
SECRET_KEY: Final = "queue_type"  # noqa: S105 - a key's name
_QUORUM_OPTIONS: Final = ("rabbit_quorum_queue", "rabbit_transient_quorum_queue")
_CLASSIC_OPTIONS: Final = ("rabbit_ha_queues", "amqp_auto_delete")


def in_use(deployments: Iterable[JsonObject | None], transport: JsonObject | None) -> QueueType | None:
    """Return the type that the first Deployment records, or else the transport Secret. None means a new Cinder.

    Children without a type are from an operator that knew only classic queues.
    """
    if baseline := next(filter(None, map(baseline_of, deployments)), None):
        return baseline.queue_type or "Classic"
    if transport is None:
        return None
    return "Quorum" if secret_bytes(transport, SECRET_KEY) == b"Quorum" else "Classic"


def choose(spec: CinderSpec, current: QueueType | None) -> QueueType:
    return spec.messaging.queue_type or ("Classic" if any(classic_options(spec)) else current or "Quorum")


def options(queue_type: QueueType) -> dict[str, str]:
    """Return the oslo.messaging options that select the queue type.

    Classic is explicit too, because oslo.messaging has announced that its defaults will change.
    """
    return dict.fromkeys(_QUORUM_OPTIONS, "true" if queue_type == "Quorum" else "false")


def classic_options(spec: CinderSpec) -> Iterator[str]:
    """Yield the options in extraConfig that rule out quorum queues."""
    for key, value in normalized(spec.extra_config or {}).get(SECTION, {}).items():
        is_off = value.lower() in FALSE_WORDS
        if (key == "rabbit_quorum_queue" and is_off) or (key in _CLASSIC_OPTIONS and not is_off):
            yield key
