"""Build the Job of a trial. It runs where the service does, because the operator's network and libraries differ."""

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cache
from importlib.resources import files
from typing import Final

from moorage.core.expansion import literal
from moorage.core.meta import JsonObject
from moorage.openstack.profile import ServiceInstance
from moorage.openstack.types import Deployment
from moorage.openstack.workloads import jobs
from moorage.openstack.workloads.pods import TMP, Volume, manage_template, secret_volume

_DIRECTORY: Final = "/etc/trial"
_JOINED_IMPORT: Final = re.compile(r"^from (__future__|\.\w+) import .*$", re.MULTILINE)
_PLACEMENT: Final = ("node_selector", "tolerations", "affinity")


@dataclass(frozen=True, slots=True)
class TrialCommand:
    """A command in the service's image that tests the values in its working directory.

    It exits with 0 if they work, with 75 if the server is unreachable, with 77 if it refuses the credential, with 67
    if something is missing there, and otherwise with 1. The last line of its standard error gives the cause.

    Args:
        pods: the settings of the service's pods, whose placement the Job shares.
    """

    argv: Sequence[str]
    pods: Deployment
    volumes: Sequence[Volume] = ()


@cache
def script(*names: str) -> tuple[str, ...]:
    """Return the command that runs one of the shared scripts. Name the modules that it imports before it."""
    first, *others = (files("moorage.openstack.scripts").joinpath(name).read_text() for name in names)
    return "python3", "-c", first + "".join(_JOINED_IMPORT.sub("", source) for source in others)


def trial_job(
    instance: ServiceInstance, suffix: str, inputs: list[object], template: JsonObject, deadline: int = 300
) -> JsonObject:
    manifest = jobs.job(instance, suffix, inputs, template)
    manifest["spec"] |= {"backoffLimit": 0, "activeDeadlineSeconds": deadline}
    return manifest


def on_service_nodes(instance: ServiceInstance) -> ServiceInstance:
    """Drop the placement for Jobs, whose nodes may have other routes."""
    if instance.jobs is None:
        return instance
    return replace(instance, jobs=instance.jobs.model_copy(update=dict.fromkeys(_PLACEMENT)))


def trial_template(
    instance: ServiceInstance, command: TrialCommand, secret: str, roles: Mapping[str, Iterable[str]]
) -> JsonObject:
    """Build the pod template.

    Args:
        roles: the names of the new files and of those in effect, which `secret` holds as `ROLE.NAME`.
    """
    values = [
        secret_volume(role, f"{_DIRECTORY}/{role}", secret, {name: f"{role}.{name}" for name in names})
        for role, names in roles.items()
    ]
    volumes = [*values, TMP, *command.volumes]
    argv = [*script("run_trial.py"), _DIRECTORY, *command.argv]

    # Nothing of the service's own database connection may keep the pod from starting.
    template = manage_template(on_service_nodes(instance), command.pods, (), ())
    pod = template["spec"]
    pod.pop("initContainers", None)
    pod["volumes"] = [{"name": volume.name, **volume.source} for volume in volumes]
    pod["containers"][0] |= {
        "name": "trial",
        "command": [literal(word) for word in argv],
        "env": [],
        "volumeMounts": [volume.mount for volume in volumes],
    }
    return template
