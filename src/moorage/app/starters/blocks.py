"""The parts that every generated identity backend has. Values go through `scalar`."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Final

from .parents import Destination
from .scalars import scalar

JOINED_VALUES: Final = (
    "# The deployment tool cannot drop a group named x;ops, which counts as ops. Let only administrators name groups.",
    'valueDelimiter: ";"',
)
"""The lines of an OIDC backend whose Apache a deployment tool configures."""


@dataclass(frozen=True, slots=True)
class Grant:
    """A role on a project. `project_domain` is "" for the backend's own domain."""

    role: str
    project: str
    project_domain: str


def header(destination: Destination, api_version: str, kind: str, suffix: str = "") -> Iterator[str]:
    yield f"apiVersion: {api_version}"
    yield f"kind: {kind}"
    yield "metadata:"
    yield f"  name: {scalar(destination.name + suffix)}"
    yield f"  namespace: {scalar(destination.namespace)}"


def group_entry(name: str, grant: Grant) -> Iterator[str]:
    yield f"- name: {scalar(name)}"
    yield "  roleAssignments:"
    yield f"    - role: {scalar(grant.role)}"
    yield "      project:"
    yield f"        name: {scalar(grant.project)}"
    if grant.project_domain:
        yield f"        domainName: {scalar(grant.project_domain)}"


def indented(lines: Iterable[str], spaces: int = 2) -> Iterator[str]:
    return (" " * spaces + line for line in lines)


def joined(*documents: Iterable[str]) -> str:
    """Join the lines of YAML documents, skipping empty ones."""
    texts = ("".join(f"{line}\n" for line in document) for document in documents)
    return "---\n".join(filter(None, texts))


def ca_secret(destination: Destination, server: str, certificates: str) -> Iterator[str]:
    if not certificates:
        return

    yield f"# The CA of the {server}'s certificate."
    yield from header(destination, "v1", "Secret", "-ca")
    yield "stringData:"
    yield "  ca.crt: |"
    yield from indented(certificates.splitlines(), 4)


def backend_resource(destination: Destination, settings: Iterable[str]) -> Iterator[str]:
    yield from header(destination, "keystone.openstack.c5c3.io/v1alpha1", "KeystoneIdentityBackend")
    yield "spec:"
    yield from indented((*_attachment(destination), *settings))


def _attachment(destination: Destination) -> Iterator[str]:
    parent = destination.parent

    yield "keystoneRef:"
    if parent.is_external:
        yield "  kind: ExternalKeystone"
    yield f"  name: {scalar(parent.name)}"

    yield "domain:"
    yield f"  name: {scalar(destination.name)}"
    yield "  # Manage creates the domain. Adopt uses one that already exists."
    yield "  mode: Manage"
    yield "  # Retain keeps the domain when you delete this resource. Delete removes it."
    yield "  deletionPolicy: Retain"

    yield "# With All, this domain's groups lose every role that is not listed here. Assigned keeps hand-made roles."
    yield "roleOwnership: All"
