"""Parse `scenarios/<area>.yaml` into immutable `Area`, `Case` and `Step` values.

A file contains `cases`, each with a description (`case`) and `steps`. Each case has its own namespace (`${ns}`) and API
group (`${group}`). Its `crd`, or list of CRDs, is installed first.

A step has one action:
    do: `VERB path`. VERB is GET, CREATE, POST, PUT or DELETE, or MERGE, JSON, STRATEGIC, APPLY or CBOR for a patch.
        `path` is absolute, or `plural[/name[/sub]]` in the case's namespace. CREATE posts to the collection and puts
        the name in the body.
    read: read a watch opened earlier with `watch: name`. Use `events: N`, or `events: close` to read to the end.
    hook: get the admission reviews that this webhook received since the last such step.
    kubectl: run kubectl with these arguments and `input` on stdin.

Options:
    body: apiVersion, kind and name are filled in unless `exact: true` is set.
    raw (text), type, headers, as, groups, token, manager, force, big (path: length), save (name: path).
    until: retry until status, says, warns or `path: value` matches.
    at: compare only this part.
    only: keep only the list items selected by path, key and values.
    but: facets to exclude from the comparison.
    each: repeat the step for every item.
    expect: the status that the real server must return, as a check on the scenario itself.
"""

import hashlib
import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path
from typing import Any

import yaml

FOLDER = Path(__file__).parent / "scenarios"

_CORE = "namespaces configmaps secrets services serviceaccounts events pods persistentvolumeclaims endpoints nodes"
_GROUPS = {
    "/api/v1": _CORE,
    "/apis/apps/v1": "deployments replicasets",
    "/apis/batch/v1": "jobs cronjobs",
    "/apis/coordination.k8s.io/v1": "leases",
    "/apis/policy/v1": "poddisruptionbudgets",
    "/apis/networking.k8s.io/v1": "networkpolicies",
    "/apis/rbac.authorization.k8s.io/v1": "roles rolebindings clusterroles clusterrolebindings",
    "/apis/admissionregistration.k8s.io/v1": "validatingwebhookconfigurations mutatingwebhookconfigurations",
    "/apis/apiextensions.k8s.io/v1": "customresourcedefinitions",
    "/apis/authorization.k8s.io/v1": "selfsubjectaccessreviews subjectaccessreviews localsubjectaccessreviews selfsubjectrulesreviews",
    "/apis/authentication.k8s.io/v1": "tokenreviews selfsubjectreviews",
}
_KINDS = (
    "Namespace ConfigMap Secret Service ServiceAccount Event Pod PersistentVolumeClaim Endpoints Node Deployment ReplicaSet Job CronJob Lease "
    "PodDisruptionBudget NetworkPolicy Role RoleBinding ClusterRole ClusterRoleBinding ValidatingWebhookConfiguration "
    "MutatingWebhookConfiguration CustomResourceDefinition SelfSubjectAccessReview SubjectAccessReview LocalSubjectAccessReview "
    "SelfSubjectRulesReview TokenReview SelfSubjectReview"
)
_CLUSTER = {
    *("namespaces", "nodes", "clusterroles", "clusterrolebindings", "customresourcedefinitions", "tokenreviews"),
    *("validatingwebhookconfigurations", "mutatingwebhookconfigurations", "selfsubjectaccessreviews"),
    *("subjectaccessreviews", "selfsubjectrulesreviews", "selfsubjectreviews"),
}


@dataclass(frozen=True)
class Place:
    """A resource's URL prefix, kind and scope."""

    prefix: str
    kind: str
    namespaced: bool

    @property
    def api_version(self) -> str:
        """`v1` or `group/version`."""
        return self.prefix.removeprefix("/apis/").removeprefix("/api/")

    def path(self, namespace: str, rest: str) -> str:
        """The absolute path of `plural[/name[/sub]]`."""
        return f"{self.prefix}/namespaces/{namespace}/{rest}" if self.namespaced else f"{self.prefix}/{rest}"


def _places() -> dict[str, Place]:
    kinds = iter(_KINDS.split())
    return {
        plural: Place(prefix, next(kinds), plural not in _CLUSTER)
        for prefix, plurals in _GROUPS.items()
        for plural in plurals.split()
    }


PLACES: Mapping[str, Place] = _places()


@dataclass(frozen=True)
class Step:
    """One step as written, after `each` has been unrolled."""

    name: str
    options: Mapping[str, Any]

    def get(self, key: str, default: Any = None) -> Any:
        return self.options.get(key, default)


@dataclass(frozen=True)
class Case:
    """An independent sequence of steps in its own namespace."""

    area: str
    name: str
    steps: tuple[Step, ...]
    crds: tuple[Mapping[str, Any], ...] = ()
    hooks: Mapping[str, Any] = field(default_factory=dict)

    @property
    def id(self) -> str:
        return f"{self.area}/{self.name}"

    @property
    def namespace(self) -> str:
        """A name that is unique to the case, and the same on every server and run."""
        return "c" + hashlib.sha256(self.id.encode()).hexdigest()[:8]

    @property
    def group(self) -> str:
        return f"{self.namespace}.example.test"


@dataclass(frozen=True)
class Area:
    """The cases of one scenario file."""

    name: str
    cases: tuple[Case, ...]


def fill(value: Any, variables: Mapping[str, Any]) -> Any:
    """Replace `${name.path}` in all strings of a tree, including keys. Unknown names are left unchanged."""
    if isinstance(value, dict):
        return {fill(key, variables): fill(item, variables) for key, item in value.items()}
    if isinstance(value, list):
        return [fill(item, variables) for item in value]
    if not isinstance(value, str):
        return value
    if (whole := re.fullmatch(r"\$\{([\w.]+)\}", value)) and (found := _find(whole[1], variables)) is not None:
        return found
    return re.sub(r"\$\{([\w.]+)\}", lambda m: str(_find(m[1], variables, m[0])), value)


def _find(path: str, variables: Mapping[str, Any], default: Any = None) -> Any:
    value: Any = variables
    for part in path.split("."):
        if not isinstance(value, Mapping) or part not in value:
            return default
        value = value[part]
    return value


def _label(options: Mapping[str, Any]) -> str:
    for key in ("name", "do", "read", "hook", "kubectl"):
        if key in options:
            return str(options[key])
    raise ValueError(f"a step needs do, read, hook or kubectl: {options}")


def _unroll(options: Mapping[str, Any]) -> list[Step]:
    if "each" not in options:
        return [Step(_label(options), options)]
    rest = {key: value for key, value in options.items() if key != "each"}
    unrolled = []
    for number, item in enumerate(options["each"]):
        one = fill(rest, {"item": item, "i": number})
        unrolled.append(Step(f"{_label(one)} [{number}]", one))
    return unrolled


def _case(area: str, options: Mapping[str, Any]) -> Case:
    crds = options.get("crd", [])
    steps = [step for one in options["steps"] for step in _unroll(one)]
    return Case(
        area, options["case"], tuple(steps), tuple(crds if isinstance(crds, list) else [crds]), options.get("hooks", {})
    )


def load(path: Path) -> Area:
    """Read one scenario file; raises ValueError or KeyError with what is wrong in it."""
    options = yaml.load(path.read_text(), Loader=getattr(yaml, "CSafeLoader", yaml.SafeLoader))
    cases = tuple(_case(path.stem, case) for case in options["cases"])
    if len({case.name for case in cases}) != len(cases):
        raise ValueError(f"{path}: two cases have the same description")
    return Area(path.stem, cases)


@cache
def areas() -> tuple[Area, ...]:
    """All scenario files, by name."""
    return tuple(load(path) for path in sorted(FOLDER.glob("*.yaml")))
