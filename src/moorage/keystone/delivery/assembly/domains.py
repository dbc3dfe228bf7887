"""Combine the LDAP backends of a Keystone or ExternalKeystone into one set of domain files.

An invalid backend never affects the others, and the input order does not matter.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

from moorage.core.meta import JsonObject
from moorage.core.secret_data import secret_data
from moorage.keystone.backend_settings.ca_bundles import readable, trusted_intermediates
from moorage.keystone.backend_settings.ldap.trust import trust_conflict, uses_system_cas, uses_tls, verifies_certificate
from moorage.keystone.backend_settings.ldap.variant import CA_SUFFIX
from moorage.keystone.backend_settings.render import project
from moorage.keystone.connection.fault import Fault

from .attached import AttachedBackend, ExcludedBackend, collisions, ranked

CA_BUNDLE_KEY: Final = "authorities.pem"
"""Data key of the combined CA bundle. It cannot clash with a domain's files."""
MAX_SECRET_BYTES: Final = 1024 * 1024
"""Size limit of a Secret, in bytes."""


@dataclass(frozen=True, slots=True)
class Domains:
    """The projected files by data key, with the attached and skipped backends.

    Args:
        paths: data keys by mount path, or empty if each file is mounted under its key.
        uses_system_cas: some directories use the system CAs and others use a bundle.
    """

    files: Mapping[str, bytes] = field(default_factory=dict, repr=False)
    attached: tuple[str, ...] = ()
    excluded: tuple[ExcludedBackend, ...] = ()
    total: int = 0
    paths: Mapping[str, str] = field(default_factory=dict)
    uses_system_cas: bool = False


def project_all(backends: Iterable[AttachedBackend]) -> Domains:
    """Project the LDAP backends, ignoring terminating ones."""
    everyone = ranked(backends)
    ours = [item for item in everyone if item.backend.spec.type == "LDAP" and not item.terminating]
    clashes = collisions(everyone) if ours else {}
    projected = [(item, _project_one(item, clashes)) for item in ours]

    in_effect = [item for item, found in projected if not isinstance(found, ExcludedBackend)]
    trust_conflicts = _trust_conflicts(in_effect)
    in_effect = [item for item in in_effect if item.name not in trust_conflicts]
    trust_conflicts = {**trust_conflicts, **_verification_conflicts(in_effect)}
    in_effect = [item for item in in_effect if item.name not in trust_conflicts]
    verifying = next((item.name for item in in_effect if _verifies(item)), "")

    files = _Files(public=any(map(_is_public, in_effect)))
    attached = []
    excluded = []

    for item, found in projected:
        if item.name in trust_conflicts:
            excluded.append(ExcludedBackend(item.name, trust_conflicts[item.name], fault=True))
        elif verifying and _verifies(item) is False:
            excluded.append(ExcludedBackend(item.name, _UNVERIFIED_CONFLICT.format(verifying), fault=True))
        elif isinstance(found, ExcludedBackend):
            excluded.append(found)
        elif (size := files.size_with(found)) > MAX_SECRET_BYTES:
            excluded.append(
                ExcludedBackend(
                    item.name,
                    f"all domain files together would have {size} bytes, at most {MAX_SECRET_BYTES} fit;"
                    " active backends take priority",
                    True,
                )
            )
        else:
            files.add(found)
            attached.append(item.name)

    excluded.sort(key=lambda item: item.name)
    return Domains(
        files.whole(), tuple(sorted(attached)), tuple(excluded), len(ours), files.paths(), files.mixes_public
    )


@dataclass
class _Files:
    """Collects domain files, and combines their CA bundles if they differ.

    libldap loads CAs once per process, so the first login would otherwise lock out the users of other directories. Each
    domain's CA path therefore points to the combined bundle. Its own data key remains, to show that it is projected.

    Args:
        public: some directory uses the system CAs.
    """

    public: bool
    _found: dict[str, bytes] = field(default_factory=dict)
    _own: int = 0
    _bundles: set[bytes] = field(default_factory=set)

    def add(self, files: Mapping[str, bytes]) -> None:
        self._found.update(files)
        self._own += sum(map(len, files.values()))
        self._bundles |= _bundles(files)

    def size_with(self, files: Mapping[str, bytes]) -> int:
        shared = self._shared(self._bundles | _bundles(files))
        return self._own + sum(map(len, files.values())) + len(shared)

    @property
    def mixes_public(self) -> bool:
        return self.public and bool(self._bundles)

    def whole(self) -> Mapping[str, bytes]:
        if not self._must_combine(self._bundles):
            return self._found
        return {**self._found, CA_BUNDLE_KEY: self._shared(self._bundles)}

    def paths(self) -> Mapping[str, str]:
        """Return data keys by mount path, or nothing if they are the same."""
        if not self._must_combine(self._bundles):
            return {}
        return {name: CA_BUNDLE_KEY if name.endswith(CA_SUFFIX) else name for name in (*self._found, CA_BUNDLE_KEY)}

    def _shared(self, bundles: set[bytes]) -> bytes:
        """Combine the distinct certificates, if that is needed. OpenSSL keeps the first form of each."""
        if not self._must_combine(bundles):
            return b""

        marked = {one for bundle in bundles for one in trusted_intermediates(bundle)}
        plain = {one for bundle in bundles for one in readable(bundle)}
        return b"".join([*sorted(marked), *sorted(plain)])

    def _must_combine(self, bundles: set[bytes]) -> bool:
        differ = len(bundles) > (0 if self.public else 1)
        return differ or any(map(trusted_intermediates, bundles))


def _bundles(files: Mapping[str, bytes]) -> set[bytes]:
    return {content for name, content in files.items() if name.endswith(CA_SUFFIX)}


def _verifies(item: AttachedBackend) -> bool | None:
    """Whether the directory's certificate is verified, or None without TLS."""
    spec = item.backend.spec
    extra = spec.extra_options or {}
    return verifies_certificate(extra) if spec.ldap and uses_tls(spec.ldap, extra) else None


_UNVERIFIED_CONFLICT: Final = (
    "spec.extraOptions[tls_req_cert] would apply to backend {} as well, whose certificate must be verified:"
    " remove it, and provide the CA in spec.ldap.tls"
)
"""libldap has one TLS context per process, so one unverified directory could disable verification for all."""


def _verification_conflicts(in_effect: Sequence[AttachedBackend]) -> Mapping[str, str]:
    """Return the backends whose TLS verification a kept backend would turn off, each with a message.

    While an unverified directory is kept, a backend that needs verification waits instead of displacing it.
    """
    unverified = next((item.name for item in in_effect if item.kept and _verifies(item) is False), "")
    if not unverified:
        return {}

    why = f"backend {unverified} is already in use, and its spec.extraOptions[tls_req_cert] would apply here: remove it"
    return {item.name: why for item in in_effect if _verifies(item) and not item.kept}


def _trust_conflicts(in_effect: Sequence[AttachedBackend]) -> Mapping[str, str]:
    """Explain which backends have incompatible TLS trust. Mounted backends win, then those with standard settings."""
    mounted = {item.name for item in in_effect if item.mounted}
    kept = {item.name for item in in_effect if item.kept}
    ways = {item.name: way for item in in_effect if (way := _custom_trust(item)) or _verifies(item) is not None}
    first = min(ways, key=lambda name: (name not in kept, name not in mounted, bool(ways[name])), default="")
    return {
        name: f"{way}, which would break the logins of backend {first}"
        if way
        else f"backend {first} is already in use and would break this backend's logins; fix its {ways[first]}"
        for name, way in ways.items()
        if way != ways[first]
    }


def _custom_trust(item: AttachedBackend) -> str:
    spec = item.backend.spec
    return trust_conflict(spec.ldap, spec.extra_options or {}) if spec.ldap else ""


def _is_public(item: AttachedBackend) -> bool:
    spec = item.backend.spec
    return spec.ldap is not None and uses_system_cas(spec.ldap, spec.extra_options or {})


def _project_one(item: AttachedBackend, clashes: Mapping[str, str]) -> Mapping[str, bytes] | ExcludedBackend:
    if why := clashes.get(item.name):
        return ExcludedBackend(item.name, why, fault=True)
    if not item.domain_ready:
        return ExcludedBackend(item.name, f'domain "{item.domain}" is not ready')
    if item.withheld:
        return ExcludedBackend(item.name, "the directory has not accepted its bind")
    if item.held is not None:
        return item.held
    found = project(item.backend, item.inputs)
    if isinstance(found, Fault):
        return ExcludedBackend(item.name, found.message, fault=not found.pending, reason=found.reason)
    return found.files


def data_of(secret: JsonObject | None) -> Mapping[str, bytes] | None:
    """Decode a Secret that may not exist."""
    return None if secret is None else secret_data(secret)
