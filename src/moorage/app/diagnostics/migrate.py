"""Predict what replacing another operator's CRDs with Moorage's would do to a cluster's objects. Only reads."""

from collections.abc import Iterator, Sequence
from typing import Any, Literal, NamedTuple

from moorage.app.systems import ADMISSIONS, KINDS
from moorage.core.jsoncopy import copied
from moorage.core.meta import JsonObject, ResourceType, key_of, status_of, text_at, value_at
from moorage.keystone.types.backend import ADOPT
from moorage.keystone.types.backend import KIND as BACKEND
from moorage.kube.client import Client
from moorage.kube.resources import CRDS
from moorage.runtime.manifests.offline import Finding, lint
from moorage.schema.kind import Kind


class MigrationReport(NamedTuple):
    objects: int
    findings: tuple[Finding, ...]

    @property
    def safe(self) -> bool:
        """Whether nothing would be lost or refused."""
        return all(finding.severity != "error" for finding in self.findings)

    def to_wire(self) -> JsonObject:
        fields = [name for name in Finding._fields if name not in ("file", "document")]  # live objects have neither
        rows = [{name: getattr(finding, name) for name in fields} for finding in self.findings]
        return {"safe": self.safe, "objects": self.objects, "findings": rows}


async def check(client: Client, namespace: str) -> MigrationReport:
    """Check the CRDs of Moorage's API groups, and their objects in a namespace, or in all if it is empty."""
    ours = {(kind.group, kind.kind): kind for kind in KINDS}
    groups = {kind.group for kind in KINDS}
    findings: list[Finding] = []
    live: dict[str, Sequence[JsonObject]] = {}
    count = 0

    for crd in (await client.list(CRDS)).items:
        spec = crd["spec"]
        if spec["group"] not in groups:
            continue

        kind = ours.get((spec["group"], spec["names"]["kind"]))
        objects = await _objects(client, crd, kind, namespace)
        count += len(objects)
        if kind is None:
            findings += _unhandled(crd, objects)
        else:
            findings += _definition_findings(crd, kind)
            live[kind.kind] = objects

    pruned: list[JsonObject] = []
    for kind in KINDS:  # parents precede the kinds that refer to them
        for obj in sorted(live.get(kind.kind, ()), key=lambda obj: obj["metadata"].get("creationTimestamp", "")):
            pruned.append(copied(obj))
            findings += _prune(kind, pruned[-1])
            findings += _unadopted(obj)

    # Admit them as new objects. An update is allowed to keep invalid values, which would hide them.
    findings += lint([("", 0, obj) for obj in pruned], (), ADMISSIONS).findings
    return MigrationReport(count, tuple(sorted(findings, key=lambda item: (item.namespace, item.kind, item.name))))


async def _objects(client: Client, crd: JsonObject, kind: Kind[Any] | None, namespace: str) -> Sequence[JsonObject]:
    """List the objects in Moorage's version if it is served, and otherwise in any."""
    spec = crd["spec"]
    served = [version["name"] for version in spec["versions"] if version.get("served")]
    if not served:
        return ()
    version = kind.version if kind and kind.version in served else served[0]
    namespaced = spec["scope"] == "Namespaced"
    resource = ResourceType(spec["group"], version, spec["names"]["kind"], spec["names"]["plural"], namespaced)
    return (await client.list(resource, namespace if namespaced else "")).items


def _unhandled(crd: JsonObject, objects: Sequence[JsonObject]) -> Iterator[Finding]:
    why = f"Moorage does not handle the kind {crd['spec']['names']['kind']}"
    if not objects:
        yield _about(crd, "warning", "kind", "UnknownKind", f"{why}; no object of it was found")
    for obj in objects:
        yield _about(obj, "error", "kind", "UnknownKind", f"{why}, so nothing would reconcile or finalize this object")


def _definition_findings(crd: JsonObject, kind: Kind[Any]) -> Iterator[Finding]:
    spec = crd["spec"]
    stored = status_of(crd).get("storedVersions") or ()
    for index, version in enumerate(spec["versions"]):
        name = version["name"]
        path = f"spec.versions[{index}]"
        if name == kind.version:
            continue

        if name in stored:
            fix = f"store all objects as {kind.version}, then remove {name} from status.storedVersions"
            why = f"objects are stored as {name}, so the API server would refuse Moorage's CRD; {fix}"
            yield _about(crd, "error", path, "StoredVersion", why)
        elif version.get("served"):
            why = f"version {name} would no longer be served; move its clients and manifests to {kind.version}"
            yield _about(crd, "error", path, "UnsupportedVersion", why)

    for path, theirs, mine in (
        ("spec.scope", spec["scope"], "Namespaced"),
        ("spec.names.plural", spec["names"]["plural"], kind.plural),
    ):
        if theirs != mine:
            why = f"{path} is {theirs}, but {mine} in Moorage's CRD; export the objects, and create them again"
            yield _about(crd, "error", path, "IncompatibleDefinition", why)


def _prune(kind: Kind[Any], obj: JsonObject) -> Iterator[Finding]:
    """Prune the object in place, and validate its status, which admission ignores."""
    if obj["apiVersion"] != kind.resource.api_version:
        return
    admission = next(item for item in ADMISSIONS if item.kind.kind == kind.kind)
    for path in kind.structural.prune(obj):
        why = admission.why_unsupported(path) or "Moorage's CRD has no such field"
        yield _about(obj, "error", path, "Pruned", f"{path}: would be lost, because {why}")
    kind.structural.default(obj)
    for error in kind.structural.validate(obj).errors:
        if error.path.partition(".")[0] == "status":
            yield _about(obj, "error", error.path, error.type.value, error.message)


def _unadopted(obj: JsonObject) -> Iterator[Finding]:
    """Warn about a federated backend whose objects in Keystone are neither recorded as Moorage's nor to be adopted."""
    if obj["kind"] != BACKEND.kind or text_at(obj, "spec", "type") not in ("OIDC", "SAML"):
        return
    if not value_at(obj, "status", "applied") and text_at(obj, "metadata", "annotations", ADOPT) != "true":
        path = f"metadata.annotations[{ADOPT}]"
        why = f'{path}: set it to "true", or Moorage would not manage the identity provider that exists in Keystone'
        yield _about(obj, "warning", path, "NotAdopted", why)


def _about(obj: JsonObject, severity: Literal["error", "warning"], path: str, rule: str, message: str) -> Finding:
    key = key_of(obj)
    return Finding("", 0, obj["kind"], key.namespace, key.name, severity, path, rule, message)
