"""The backends attached to a Keystone or ExternalKeystone, and which of them loses a conflict.

An active backend takes priority over a new one, and otherwise the older one wins. See `compare.precedence`.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from moorage.keystone.backend_settings.compare import conflicts
from moorage.keystone.backend_settings.compare.conflicts import Claim
from moorage.keystone.backend_settings.compare.precedence import NEW, precedence, serving_rank
from moorage.keystone.backend_settings.render_inputs import RenderInputs
from moorage.keystone.types.backend import KeystoneIdentityBackend
from moorage.keystone.types.service import MAX_CAUSE_LENGTH


@dataclass(frozen=True, slots=True)
class AttachedBackend:
    """A backend that references this Keystone, with its render inputs."""

    backend: KeystoneIdentityBackend
    inputs: RenderInputs = field(default_factory=RenderInputs, repr=False)
    mounted: bool = False
    """Whether the Deployment has a file for its domain. Unlike `projected`, this stays true during a rollout."""
    held: Mapping[str, bytes] | None = field(default=None, repr=False)
    """The mounted files to keep while an LDAP change is held back. `backend.spec` then describes these files."""
    recovered: bool = False
    """Whether the spec was rebuilt from the mounted files because the stored backend cannot be parsed."""
    kept: bool = False
    """Whether this is what the backend was last served with. It then wins every conflict with declared settings."""
    withheld: bool = False
    """Whether its first file waits for the directory to accept the bind."""

    @property
    def name(self) -> str:
        return self.backend.metadata.name

    @property
    def generation(self) -> int:
        """The generation that the backend's controller has judged."""
        observed = self.backend.status.observed_generation or 0
        return observed if observed > 0 else self.backend.metadata.generation

    @property
    def domain(self) -> str:
        return self.backend.spec.domain.name

    @property
    def terminating(self) -> bool:
        return bool(self.backend.metadata.deletion_timestamp)

    @property
    def projected(self) -> bool:
        """Whether the backend last reported that every replica runs its configuration."""
        return any(c.type == "ConfigProjected" and c.status == "True" for c in self.backend.status.conditions)

    @property
    def domain_ready(self) -> bool:
        if self.recovered:
            return True
        return any(c.type == "DomainReady" and c.status == "True" for c in self.backend.status.conditions)


@dataclass(frozen=True, slots=True)
class ExcludedBackend:
    """A backend that is not projected as declared. A `fault` needs user action and emits an event."""

    name: str
    why: str
    fault: bool = False
    reason: str = ""
    held: bool = False
    """Whether its previous configuration is served instead."""

    def __str__(self) -> str:
        return f"{self.name} ({self.why[:MAX_CAUSE_LENGTH]})"


def ranked(backends: Iterable[AttachedBackend]) -> list[AttachedBackend]:
    return sorted(backends, key=lambda item: (not item.kept, precedence(item.backend)))


def collisions(backends: Sequence[AttachedBackend]) -> Mapping[str, str]:
    """Return the first conflict of each losing backend, by name. `backends` must be in priority order.

    A losing backend reserves nothing. A terminating LDAP backend keeps its domain while its file may be mounted. Other
    terminating backends have no files that could clash with a replacement.
    """
    holders: dict[tuple[str, str], AttachedBackend] = {}
    settled: dict[str, tuple[str, AttachedBackend]] = {}
    found: dict[str, str] = {}
    for item in backends:
        claims = tuple(_claims(item))
        if why := _taken(claims, holders) or _setting_conflict(item, settled):
            if not item.terminating:
                found[item.name] = why
            continue
        for claim in claims:
            holders[claim.key] = item
        for name, value in _settings(item):
            settled.setdefault(name, (value, item))
    return found


def _taken(claims: Iterable[Claim], holders: Mapping[tuple[str, str], AttachedBackend]) -> str:
    for key, what, _ in claims:
        if holder := holders.get(key):
            return (
                f"{what} is claimed by backend {holder.name} too, which {_priority_reason(holder)}:"
                " change or delete one of the two"
            )
    return ""


def _priority_reason(first: AttachedBackend) -> str:
    if first.terminating:
        return "is being deleted"
    return "comes first" if serving_rank(first.backend) == NEW else "is already in use"


def _claims(item: AttachedBackend) -> Iterator[Claim]:
    facts = conflicts.facts(item.backend)
    if facts.type == "LDAP":
        yield conflicts.domain_claim(facts)._replace(key=("file", item.domain.lower()))
    if not item.terminating:
        yield from conflicts.claims(facts)


def _settings(item: AttachedBackend) -> Iterable[tuple[str, str]]:
    if item.terminating or item.backend.spec.oidc is None:
        return ()
    return conflicts.shared_settings(conflicts.facts(item.backend)).items()


def _setting_conflict(item: AttachedBackend, settled: Mapping[str, tuple[str, AttachedBackend]]) -> str:
    for name, value in _settings(item):
        counts, first = settled.get(name, (value, item))
        if value != counts:
            why = (
                f"{name} is shared by all OIDC backends of a Keystone,"
                f" and {first.name}, which {_priority_reason(first)}, has {counts}"
            )
            return f"{why}: use the same value here"
    return ""
