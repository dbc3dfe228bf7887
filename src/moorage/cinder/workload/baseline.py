"""The image and configuration that all services of a Cinder run, recorded on each of their Deployments.

The Cinder controller rolls a new baseline out to the scheduler. The backend controller copies it from there once the
scheduler runs it. So volume services follow the database migration, and a broken configuration does not reach them.
"""

import json
from functools import lru_cache
from typing import Final

from pydantic import ValidationError

from moorage.cinder.types.service import GROUP, QueueType
from moorage.core.meta import JsonObject, text_at
from moorage.openstack.types import DatabaseTLS, Image
from moorage.schema.model import Model

ANNOTATION: Final = f"{GROUP}/baseline"


class Baseline(Model):
    """The inputs of every pod template. A change restarts all services.

    Attributes:
        release: the installed release. Services cache the RPC versions in use, and must restart after an upgrade.
        config, scripts: names of content-hashed ConfigMaps.
        digests: hashes of the Secrets that pods read at start, by pod annotation prefix.
        brokers: `host:port` addresses.
        broker_ca: the Secret with the broker's CA bundle.
        broker_ca_key: its data key, if not `ca.crt`. Only earlier operators set it.
        queue_type: absent from the baselines of operators that knew only classic queues.
        size_guards: whether `scripts` has run_volume.py. Services keep an older baseline during an operator upgrade.
        nfs_guards: whether its run_volume.py also guards the NFS driver.
        type_guards: whether the scheduler enforces volume types. It is absent if `scripts` cannot apply any.
    """

    image: Image
    release: str
    config: str
    scripts: str
    digests: dict[str, str]
    brokers: tuple[str, ...]
    broker_ca: str | None = None
    broker_ca_key: str | None = None
    queue_type: QueueType | None = None
    size_guards: bool | None = None
    nfs_guards: bool | None = None
    type_guards: bool | None = None
    database_tls: DatabaseTLS | None = None

    @property
    def annotation(self) -> str:
        return json.dumps(self.to_wire(), sort_keys=True, separators=(",", ":"))


def annotation_of(deployment: JsonObject | None) -> str:
    return text_at(deployment, "metadata", "annotations", ANNOTATION)


def baseline_of(deployment: JsonObject | None) -> Baseline | None:
    return _parse(annotation_of(deployment))


@lru_cache(maxsize=64)
def _parse(text: str) -> Baseline | None:
    try:
        return Baseline.model_validate_json(text)
    except ValidationError:
        return None
