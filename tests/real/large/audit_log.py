"""Write a signed audit log of any length, as one node of a busy cloud would."""

import uuid
from datetime import UTC, datetime, timedelta
from pathlib import Path

import orjson

from moorage.delegation.audit import index
from moorage.delegation.audit.events import Event, to_cadf
from moorage.delegation.audit.log import FORMAT, signature
from moorage.delegation.identity.caller import AuthType, Caller

EVENTS_PER_DAY = 120_000
CLIENTS = 10
_START = datetime(2020, 3, 1, tzinfo=UTC)
_OBSERVER = {"typeURI": "service/security", "id": str(uuid.UUID(int=1)), "name": "node-1"}


def target_id(number: int) -> str:
    """The target of an event, by which a test recognizes it."""
    return f"{number:032x}"


def client_id(number: int) -> str:
    return f"c{number % CLIENTS:031x}"


def write_log(directory: Path, key: bytes, count: int) -> list[Path]:
    """Write a file per day and the index, and return the files. Every fourth event announces a change."""
    directory.mkdir(parents=True, exist_ok=True)
    templates = [_template(number) for number in range(CLIENTS)]
    paths = []

    for first in range(0, count, EVENTS_PER_DAY):
        midnight = _START + timedelta(days=first // EVENTS_PER_DAY)
        segment = f"{midnight:%Y-%m-%d}-{first:012x}"
        paths.append(directory / f"{segment}.jsonl")
        positions = []

        with paths[-1].open("wb") as file:
            for seq, number in enumerate(range(first, min(count, first + EVENTS_PER_DAY)), 1):
                time = midnight + timedelta(days=(seq - 1) / EVENTS_PER_DAY)
                record = templates[number % CLIENTS] | {"format": FORMAT, "segment": segment, "seq": seq}
                record["eventTime"] = time.isoformat(timespec="microseconds")
                record["target"] = record["target"] | {"id": target_id(number)}
                if number % 4 == 0:
                    record |= {"name": "service_grant.create", "action": "create", "outcome": "pending"}
                    positions.append(index.Position(segment, seq, time))

                record["signature"] = signature(record, key)
                file.write(orjson.dumps(record, option=orjson.OPT_APPEND_NEWLINE))

        index.append(directory, positions)

    return paths


def _template(number: int) -> dict:
    actor = {"client_id": client_id(number), "spiffe_id": f"spiffe://cloud.test/service/{number}"}
    details = {
        "actor": actor,
        "grantor_user_id": uuid.uuid4().hex,
        "project_id": uuid.uuid4().hex,
        "roles": [{"id": uuid.uuid4().hex, "name": name} for name in ("member", "reader")],
        "jti": uuid.uuid4().hex,
        "description": "Stack für die Übung",
    }
    return to_cadf(Event("service_grant.redeem", Caller(AuthType.SVID, **actor), "", details), "success", "", _OBSERVER)
