"""Generate the reference page of the options that admission refuses because Moorage sets them."""

from collections.abc import Iterator, Mapping

from moorage.cinder.backend import admission, options
from moorage.cinder.backup_backend import options as backup_options
from moorage.cinder.service.validation import option_rules
from moorage.keystone.backend_settings.ldap import variant
from moorage.keystone.backend_settings.ldap.options import WRITABLE


def page() -> Iterator[str]:
    yield "# Reserved options and names\n"
    yield "Admission refuses these options, in any letter case. Others are [refused as unsafe](extra-options.md#options-that-are-refused).\n"
    yield from _ldap()
    yield from _cinder_backends()

    yield "## CinderBackupBackend\n"
    yield "In `spec.extraOptions`:\n"
    yield _table(backup_options.DENIED)

    yield "## Cinder\n"
    yield "In `spec.extraConfig`. Its section `backend_defaults` may not set the options of a CinderBackend either.\n"
    yield _table({f"[{section}] {name}": why for (section, name), why in option_rules.DENIED.items()})


def _ldap() -> Iterator[str]:
    reasons = dict.fromkeys(sorted(variant.OWNED), "is set by Moorage")
    reasons |= {option.name: f"is set by {option.path}" for option in variant.OPTIONS if option.reserved}
    reasons |= dict.fromkeys(sorted(WRITABLE), "conflicts with spec.ldap.readOnly, while that is true")

    yield "## KeystoneIdentityBackend\n"
    yield "In `spec.extraOptions` of an LDAP backend. An existing cloud [refuses more](ldap.md#on-an-existing-cloud).\n"
    yield _table(reasons)


def _cinder_backends() -> Iterator[str]:
    yield "## CinderBackend\n"
    yield (
        f"The name may have at most {admission.MAX_NAME} characters, and at most {admission.MAX_NAMES} together with "
        "`spec.cinderRef.name`. It must not be the name of a section of cinder.conf.\n"
    )

    rbd, nfs = options.DENIED["RBD"], options.DENIED["NFS"]
    shared = {name: why for name, why in rbd.items() if nfs.get(name) == why}
    yield "In `spec.extraOptions` of every backend:\n"
    yield _table(shared)

    yield "Of an RBD backend:\n"
    yield _table({name: why for name, why in rbd.items() if name not in shared})

    yield "Of an NFS backend, where every other `nas_*` option is refused too:\n"
    yield _table({name: why for name, why in nfs.items() if name not in shared})


def _table(reasons: Mapping[str, str]) -> str:
    by_reason: dict[str, list[str]] = {}
    for name, why in reasons.items():
        by_reason.setdefault(why, []).append(f"`{name}`")

    rows = [f"| {', '.join(names)} | {'Each' if names[1:] else 'It'} {why} |" for why, names in by_reason.items()]
    return "\n".join(["| Option | Why |", "|---|---|", *rows, ""])
