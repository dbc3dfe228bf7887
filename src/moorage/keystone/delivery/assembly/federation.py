"""Combine the federated backends of a Keystone or ExternalKeystone into one configuration of Apache.

An invalid backend never affects the others, and the input order does not matter.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Final

from moorage.keystone.backend_settings.ca_bundles import certificates
from moorage.keystone.backend_settings.federation import sidecar as backend_federation
from moorage.keystone.backend_settings.federation.sidecar import SidecarPart, base_of, provider_name, stripped
from moorage.keystone.backend_settings.render import Projected, project
from moorage.keystone.backend_settings.saml import variant as saml
from moorage.keystone.connection.fault import Fault
from moorage.keystone.delivery.apache import claim_values, claims_page, redirect, token_age
from moorage.keystone.delivery.apache.httpd import httpd_conf
from moorage.keystone.delivery.apache.options import FederationConfig
from moorage.keystone.delivery.apache.proxy import ProxyInputs, proxy_conf
from moorage.keystone.delivery.apache.sp_metadata import SpMetadata, sp_metadata
from moorage.keystone.delivery.inputs.provider_files import CA_BUNDLE_KEY

from .attached import AttachedBackend, ExcludedBackend, collisions, ranked
from .domains import MAX_SECRET_BYTES

CONFIG_VOLUME: Final = "federation-proxy-config"
METADATA_VOLUME: Final = backend_federation.METADATA_VOLUME
MELLON_VOLUME: Final = backend_federation.MELLON_VOLUME
CONFIG_KEY: Final = "proxy.conf"
BASE_KEY: Final = "httpd-base.conf"

type Served = tuple[str, Projected]
"""A backend's name and files."""


@dataclass(frozen=True, slots=True)
class Mount:
    """A key of the federation Secret, with its volume and its path below the sidecar's directory."""

    volume: str
    key: str
    path: str


@dataclass(frozen=True, slots=True)
class SidecarSettings:
    """The sidecar settings that come from the Keystone.

    Args:
        base: the public URL without `/v3`.
        image: whether a sidecar image is declared.
        passphrase: encrypts session cookies. None until its Secret exists.
        next_certificate: the PEM certificate staged for a rollover, if any.
        running: whether a sidecar is deployed, declared or not.
        is_held: the loss of its settings is held back. It then stays, because only its pod still has them.
    """

    base: str
    image: bool
    dashboards: tuple[str, ...] = ()
    passphrase: str | Fault | None = field(default=None, repr=False)
    next_certificate: bytes = b""
    running: bool = False
    is_held: bool = False


@dataclass(frozen=True, slots=True)
class Federation:
    """The projected sidecar configuration.

    Args:
        files: the federation Secret's data, or empty if there is no sidecar.
        total: the number of federated backends that are not terminating.
        facts: settings for keystone.conf, or None without a sidecar.
        sp: the service provider metadata, once its key pair and URL are known.
    """

    files: Mapping[str, bytes] = field(default_factory=dict, repr=False)
    mounts: tuple[Mount, ...] = ()
    attached: tuple[str, ...] = ()
    excluded: tuple[ExcludedBackend, ...] = ()
    total: int = 0
    facts: FederationConfig | None = None
    needs_passphrase: bool = False
    needs_pair: bool = False
    sp: SpMetadata | None = None

    @property
    def saml(self) -> bool:
        """Whether a SAML backend is served. Its sessions are local to one Apache instance."""
        return any(mount.volume == MELLON_VOLUME for mount in self.mounts)


def project_all(backends: Iterable[AttachedBackend], settings: SidecarSettings) -> Federation:
    """Project the federated backends, ignoring terminating ones.

    While any provider may still be enabled in Keystone, the sidecar stays and denies its paths, even if the image is no
    longer declared. Without it, clients could log in with forged claims.
    """
    everyone = list(backends)
    items = sorted((item for item in everyone if item.backend.spec.type != "LDAP"), key=lambda item: item.name)
    active = [item for item in items if not item.terminating]
    order = ranked(everyone) if active else []
    clashes = collisions(order)
    served, excluded = _served(active, clashes, settings)
    first = [item for item in active if item.name not in clashes]
    sp = _sp(first, settings)
    builder = _SecretBuilder(settings, frozenset().union(*(stripped(item.backend) for item in items)), sp)
    kept, beyond = _fitting(served, builder, [item.name for item in order])
    stays = settings.is_held or ((settings.image or settings.running) and any(map(may_be_enabled, items)))
    files = builder.files(kept) if kept or stays else {}
    parts = [found.part for _, found in kept if found.part]
    return Federation(
        files=files,
        mounts=tuple(_mounts(kept, files)),
        attached=tuple(name for name, _ in kept),
        excluded=tuple(sorted([*excluded, *beyond], key=lambda item: item.name)),
        total=len(active),
        facts=_facts(parts) if files else None,
        needs_passphrase=settings.passphrase is None and any(item.backend.spec.oidc for item in active),
        needs_pair=any(_generates(item) for item in first),
        sp=sp,
    )


def held_back(desired: Federation, mounted: Federation) -> Federation:
    """Keep the mounted proxy configuration, and report the backends whose changes therefore wait."""
    keys = {name: digest_key(name) for name in desired.attached}
    current = tuple(name for name, key in keys.items() if mounted.files.get(key) == desired.files[key])
    why = "the shared proxy configuration is kept until the backend that reports InvalidStoredObject is corrected"
    waiting = (ExcludedBackend(name, why, fault=True) for name in desired.attached if name not in current)
    return replace(mounted, attached=current, excluded=(*desired.excluded, *waiting), total=desired.total)


def digest_key(name: str) -> str:
    """The data key that changes with any of a backend's projected settings."""
    return f"{name}.digest"


def _served(
    active: Sequence[AttachedBackend], clashes: Mapping[str, str], settings: SidecarSettings
) -> tuple[list[Served], list[ExcludedBackend]]:
    served: list[Served] = []
    excluded: list[ExcludedBackend] = []
    for item in active:
        found = _project_one(item, clashes, settings)
        if isinstance(found, ExcludedBackend):
            excluded.append(found)
        else:
            served.append((item.name, found))
    return served, excluded


def _project_one(
    item: AttachedBackend, clashes: Mapping[str, str], settings: SidecarSettings
) -> Projected | ExcludedBackend:
    if why := clashes.get(item.name):
        return ExcludedBackend(item.name, why, fault=True)
    if not item.domain_ready:
        return ExcludedBackend(item.name, f'domain "{item.domain}" is not ready')

    if not settings.image:
        why = "spec.federation.proxyImage of the Keystone is not set"
        if settings.running and may_be_enabled(item):
            why += "; the sidecar stays until the identity provider is disabled"
        return ExcludedBackend(item.name, why, reason="FederationProxyImageMissing")

    found = project(item.backend, item.inputs)
    if isinstance(found, Projected) and item.backend.spec.oidc and not isinstance(settings.passphrase, str):
        found = settings.passphrase or Fault(
            "PassphraseUnavailable", "the Secret of the session passphrase does not exist yet"
        )
        return ExcludedBackend(item.name, found.message, fault=settings.passphrase is not None, reason=found.reason)

    if isinstance(found, Fault):
        return ExcludedBackend(item.name, found.message, fault=not found.pending, reason=found.reason)
    return found


def may_be_enabled(item: AttachedBackend) -> bool:
    """Whether the backend's provider may still be enabled in Keystone.

    A terminating backend needs no sidecar once it reports its provider disabled, which saves a rollout.
    """
    found = {condition.type: condition for condition in item.backend.status.conditions}
    objects = found.get("FederationObjectsReady")
    if item.terminating and objects is not None and objects.reason == "IdentityProviderDisabled":
        return False
    detail = (objects, found.get("ConfigProjected"))
    return any(condition is not None and condition.status == "True" for condition in detail)


def _generates(item: AttachedBackend) -> bool:
    declared = item.backend.spec.saml
    return declared is not None and (declared.sp is None or declared.sp.certificate_secret_ref is None)


def _sp(first: Sequence[AttachedBackend], settings: SidecarSettings) -> SpMetadata | None:
    """Build the service provider metadata. It does not depend on the identity provider's metadata."""
    found = next((item for item in first if item.backend.spec.saml), None)
    base = base_of(settings.base)
    if found is None or base is None:
        return None
    backend = found.backend
    pair = saml.pair_of(backend, found.inputs)
    if isinstance(pair, Fault) or backend.spec.saml is None:
        return None
    staged = (settings.next_certificate,) if settings.next_certificate else ()
    return sp_metadata(base.url, provider_name(backend), backend.spec.saml.protocol_id, (pair.certificate, *staged))


def _facts(parts: Sequence[SidecarPart]) -> FederationConfig:
    """Collect the remote ID attribute of each protocol for keystone.conf.

    SAML's attribute wins if both types share a protocol name. Each protocol object also has its own.
    """
    oidc = {
        name: part.remote_id_attribute for part in parts if part.type == "OIDC" for name in ("openid", part.protocol)
    }
    return FederationConfig(
        {**oidc, **{part.protocol: part.remote_id_attribute for part in parts if part.type == "SAML"}}
    )


@dataclass(frozen=True, slots=True)
class _SecretBuilder:
    """Builds the federation Secret from the backends' files and the shared settings."""

    settings: SidecarSettings
    headers: frozenset[str]
    sp: SpMetadata | None

    def files(self, served: Sequence[Served]) -> dict[str, bytes]:
        parts = tuple(found.part for _, found in served if found.part)
        base = base_of(self.settings.base)
        passphrase = self.settings.passphrase if isinstance(self.settings.passphrase, str) else ""
        assembly = ProxyInputs(parts, self.headers, base, self.settings.dashboards, passphrase)
        files = {key: content for _, found in served for key, content in found.files.items()}
        files |= {CONFIG_KEY: proxy_conf(assembly).encode(), BASE_KEY: httpd_conf(base).encode()}
        files[claims_page.SCRIPT_FILE] = claims_page.SCRIPT
        files[claim_values.SCRIPT_FILE] = claim_values.script(parts, base.prefix if base else "", passphrase)
        files |= token_age.files(parts)
        if authorities := b"".join(distinct_certificates(parts)):
            files[CA_BUNDLE_KEY] = authorities
        for pair in (part.pair for part in parts if part.pair):
            files |= {"sp-key.pem": pair.key, "sp-cert.pem": pair.certificate}
            files |= {"sp-metadata.xml": self.sp.document} if self.sp else {}
        return files


def distinct_certificates(parts: Sequence[SidecarPart]) -> Iterable[bytes]:
    return dict.fromkeys(pem for part in parts if part.authorities for pem in certificates(part.authorities))


def _fitting(
    served: Sequence[Served], builder: _SecretBuilder, order: Sequence[str]
) -> tuple[list[Served], list[ExcludedBackend]]:
    """Select the backends that fit in one Secret, in priority order. Return them sorted by name."""
    kept: list[Served] = []
    excluded: list[ExcludedBackend] = []
    total = _size(builder.files(())) + (len(builder.sp.document) if builder.sp else 0) + _GLOBALS
    for name, found in sorted(served, key=lambda item: order.index(item[0])):
        if total + _projected_size(found) > MAX_SECRET_BYTES:
            why = (
                f"all files of the sidecar together would have more than {MAX_SECRET_BYTES} bytes;"
                f" active backends take priority: {_SIZE_HINT}"
            )
            excluded.append(ExcludedBackend(name, why, fault=True, reason="TooLarge"))
        else:
            total += _projected_size(found)
            kept.append((name, found))
    return sorted(kept, key=lambda item: item[0]), excluded


_SIZE_HINT: Final = "make caBundleSecretRef or the metadata of a backend smaller, or use another Keystone"
_GLOBALS: Final = 16384
"""Upper bound for the server-wide directives, in bytes."""


def _projected_size(found: Projected) -> int:
    part = found.part
    shared = len(part.fragment.encode()) + len(part.alone.encode()) + len(part.authorities) if part else 0
    pair = len(part.pair.key) + len(part.pair.certificate) if part and part.pair else 0
    login = redirect.issuer_size(part.remote_id) if part else 0
    return _size(found.files) + shared + pair + login + claims_page.MAX_DIRECTIVE_BYTES


def _size(files: Mapping[str, bytes]) -> int:
    return sum(map(len, files.values()))


def _mounts(served: Sequence[Served], files: Mapping[str, bytes]) -> Iterator[Mount]:
    """Yield the files that the sidecar reads. Only the controllers read the digests."""
    own = {BASE_KEY: (CONFIG_VOLUME, BASE_KEY), CONFIG_KEY: (CONFIG_VOLUME, f"conf.d/{CONFIG_KEY}")}
    scripts = (claim_values.SCRIPT_FILE, claims_page.SCRIPT_FILE, token_age.SCRIPT_FILE)
    own |= {key: (CONFIG_VOLUME, f"conf.d/{key}") for key in scripts}
    own |= {CA_BUNDLE_KEY: (METADATA_VOLUME, f"metadata/{CA_BUNDLE_KEY}")}
    own |= {key: (MELLON_VOLUME, f"mellon/{key}") for key in ("sp-key.pem", "sp-cert.pem", "sp-metadata.xml")}
    for part in (found.part for _, found in served if found.part):
        volume, folder = (METADATA_VOLUME, "metadata") if part.type == "OIDC" else (MELLON_VOLUME, "mellon")
        own |= {key: (volume, f"{folder}/{name}") for key, name in part.documents.items()}
    yield from (Mount(volume, key, path) for key, (volume, path) in sorted(own.items()) if key in files)
