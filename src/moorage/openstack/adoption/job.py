"""Build the Job that checks a database, and read its report."""

import json
from collections.abc import Iterable, Sequence
from functools import cache
from importlib.resources import files
from typing import Final, NamedTuple

from moorage.core.expansion import literal
from moorage.core.meta import JsonObject, controlled_by, status_of
from moorage.core.printable import printable
from moorage.openstack.database.connection import connection_env, database_identity
from moorage.openstack.profile import ServiceInstance
from moorage.openstack.types import Deployment
from moorage.openstack.workloads import jobs
from moorage.openstack.workloads.pods import TMP, Volume, manage_template

SUFFIX: Final = "db-check"
"""Name suffix of the Job, and of the Secret with its connection URL."""
CONSENT: Final = "moorage.internal/adopt-database"
"""Annotation that accepts one list of changes to one database."""
NEEDS_CONSENT: Final = 3
"""The script's exit code when it has written a report."""


class Findings(NamedTuple):
    """The changes that a report lists and how to consent to them. `revision` is empty if they cannot be forced."""

    message: str
    revision: str


@cache
def _script() -> str:
    return files("moorage.openstack.scripts").joinpath("check_database.py").read_text()


def check_job(
    instance: ServiceInstance,
    pods: Deployment,
    settings: JsonObject,
    volumes: Sequence[Volume] = (),
    env: Sequence[JsonObject] = (),
) -> JsonObject:
    """Build a Job that completes only if the service may use its database.

    Args:
        settings: the script's `consent`, `table`, `migrations` and `hadData`, and any other input of the Job.
    """
    settings = {**settings, "database": database_identity(instance.database), "report": "/dev/termination-log"}
    template = manage_template(instance, pods, [*volumes, TMP], ())
    [container], connection = template["spec"]["containers"], connection_env(instance, SUFFIX)
    command = ["python3", "-c", literal(_script()), literal(json.dumps(settings, sort_keys=True))]
    container.update(name="check", command=command, env=[connection, *env])
    for login in template["spec"].get("initContainers", ()):
        login["env"] = [connection]
    return jobs.job(instance, SUFFIX, [instance.image.reference, settings], template)


def findings(job: JsonObject | None, pods: Iterable[JsonObject]) -> Findings | None:
    """Return the Job's newest report, if any."""
    own = [pod for pod in pods if job is not None and controlled_by(pod, job["metadata"]["uid"])]
    for pod in sorted(own, key=lambda pod: str(pod["metadata"]["creationTimestamp"]), reverse=True):
        for container in status_of(pod).get("containerStatuses") or ():
            ended = (container.get("state") or {}).get("terminated") or {}
            if ended.get("exitCode") == NEEDS_CONSENT:
                return _describe(ended.get("message") or "")
    return None


def _describe(message: str) -> Findings | None:
    try:
        report = json.loads(message)
        changes, consent = "; ".join(report["changes"]), report["consent"]
    except ValueError, LookupError, TypeError:  # the output of an injected container
        return None

    text = printable(
        f"{changes}. Correct what is named in parentheses, or back up the database and consent to exactly these changes"
        f' with the annotation {CONSENT}: "{consent}"'
    )
    return Findings(text, printable(str(consent)) if report.get("forceable") else "")
