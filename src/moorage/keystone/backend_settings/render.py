"""Render the files and the sidecar configuration of one backend.

This also runs for resources that bypassed admission, so it refuses any value that would be read back differently.
Messages never contain secrets.
"""

import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Final

from moorage.keystone.backend_settings.causes import INPUT_PENDING, PROVIDER_GATE
from moorage.keystone.backend_settings.federation import sidecar as federation
from moorage.keystone.backend_settings.federation.sidecar import SidecarPart
from moorage.keystone.backend_settings.ldap import variant as ldap
from moorage.keystone.backend_settings.oidc import variant as oidc
from moorage.keystone.backend_settings.render_inputs import RenderInputs
from moorage.keystone.backend_settings.saml import variant as saml
from moorage.keystone.backend_settings.variant import Rendered, Skip, Variant
from moorage.keystone.connection.fault import Fault
from moorage.keystone.types.backend import KeystoneIdentityBackend
from moorage.render.apache import UnsafeText

SIZE_LIMIT: Final = 262144
"""Most bytes that one backend may project."""
_LINE: Final = 30
"""Size of a directive that strips a header, excluding the header name."""

VARIANTS: Final[Mapping[str, Variant]] = {"LDAP": ldap.VARIANT, "OIDC": oidc.VARIANT, "SAML": saml.VARIANT}
"""The backend types. A new type also needs a block in the spec and rules in `admission`."""


@dataclass(frozen=True)
class Projected:
    """A backend's files by data key. Only federated backends have a `part`."""

    files: Mapping[str, bytes] = field(repr=False)
    part: SidecarPart | None = None

    def stands_in(self, data: Mapping[str, bytes]) -> bool:
        """Whether `data` contains all of these files unchanged."""
        return all(data.get(name) == content for name, content in self.files.items())


type Projection = Projected | Fault


def project(backend: KeystoneIdentityBackend, materials: RenderInputs) -> Projection:
    """Return the backend's files, or the reason why it cannot be projected."""
    variant = VARIANTS.get(backend.spec.type)
    if variant is None:
        return Fault("UnsupportedType", "this version knows no such type of backend")
    try:
        found = variant.render(backend, materials)
    except Skip as skip:
        return skip.fault
    except UnsafeText as error:
        return Fault("UnsafeValue", str(error))
    files = found.files if found.part is None else {**found.files, **_digest(backend, found.files, found.part)}
    size = sum(map(len, files.values())) + _sidecar_size(backend, found.part)
    if size > SIZE_LIMIT:
        return Fault(
            "TooLarge",
            f"this backend's configuration has {size} bytes, at most {SIZE_LIMIT} fit:"
            f" {_largest_field(backend, found)}",
        )
    if held := materials.held:
        return Fault(PROVIDER_GATE, held.message, pending=held.cause == INPUT_PENDING)
    return Projected(files, found.part)


def _digest(backend: KeystoneIdentityBackend, files: Mapping[str, bytes], part: SidecarPart) -> Mapping[str, bytes]:
    """Build an extra file that changes with the backend's share of the common sidecar configuration."""
    shaping = {
        "fragment": part.fragment.encode(),
        "alone": part.alone.encode(),
        "stripped": "\n".join(sorted(federation.stripped(backend))).encode(),
        "shared": json.dumps(part.shared, sort_keys=True).encode(),
        "remoteIDAttribute": part.remote_id_attribute.encode(),
        "authorities": part.authorities,
        "certificate": part.pair.certificate if part.pair else b"",
        "key": part.pair.key if part.pair else b"",
    }
    shaping |= {"secret": part.secret_fragment.encode()} if part.secret_fragment else {}
    shaping |= {"valueDelimiter": b";"} if part.has_joined_values else {}
    return {federation.data_key(backend, "digest"): federation.digest({**files, **shaping})}


def _sidecar_size(backend: KeystoneIdentityBackend, part: SidecarPart | None) -> int:
    """Count the bytes that the backend adds to the sidecar configuration."""
    if part is None:
        return 0
    return len(part.fragment) + len(part.alone) + len(part.authorities) + _strip_directives_size(backend)


def _strip_directives_size(backend: KeystoneIdentityBackend) -> int:
    return sum(federation.spelling_count(name) * (len(name) + _LINE) for name in federation.stripped(backend))


def _largest_field(backend: KeystoneIdentityBackend, found: Rendered) -> str:
    """Name the field that contributes the most bytes."""
    sizes = {found.fields.get(name, "spec"): len(content) for name, content in found.files.items()}
    if found.part is not None:
        block = f"spec.{backend.spec.type.lower()}"
        sizes |= {
            f"{block}.caBundleSecretRef": len(found.part.authorities),
            "spec.mappings": _strip_directives_size(backend),
        }
    field, most = max(sizes.items(), key=lambda item: item[1])
    return f"{field} contributes {most} of them; reduce its size"


def secret_names(backend: KeystoneIdentityBackend) -> tuple[str, ...]:
    variant = VARIANTS.get(backend.spec.type)
    return variant.secrets(backend) if variant else ()
