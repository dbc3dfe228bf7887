"""Validate an LDAP backend and render its domain configuration and CA bundle."""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any, Final, NamedTuple
from urllib.parse import urlsplit

from moorage.core.invisible import escaped
from moorage.core.redaction import quotable
from moorage.core.urls import without_user
from moorage.keystone.backend_settings.field_checks import control_characters, fixed_keys
from moorage.keystone.backend_settings.render_inputs import RenderInputs
from moorage.keystone.backend_settings.variant import Rendered, RequiredSecret, Skip, Variant
from moorage.keystone.connection.fault import Fault
from moorage.keystone.types.backend import KeystoneIdentityBackend, Ldap, Option, Spec
from moorage.render.ini import UnsafeValue, render_ini
from moorage.schema.fielderror import FieldError, invalid, required
from moorage.schema.model import Model
from moorage.schema.review import Finding

from . import external
from .defaults import completed_options, connection_defaults
from .disabled_accounts import flag_problems
from .options import KNOWN, TRUE_WORDS, WRITABLE, unreadable
from .syntax import syntax_fault, value_warning
from .trust import PLAIN_TEXT_LINE, SYSTEM_CA_DIR, trust_conflict, uses_system_cas, uses_tls

MOUNT: Final = "/etc/keystone/domains"
CA_SUFFIX: Final = "-ca.pem"
_NAME: Final = re.compile(r"[A-Za-z0-9_]+")
_COUNT: Final = re.compile(r"[0-9]+")


class TypedOption(NamedTuple):
    """A field of `spec.ldap` and the option it becomes."""

    attributes: tuple[str, ...]
    path: str
    name: str
    reserved: bool

    def value(self, ldap: Ldap) -> str | None:
        """The option's value, None when the field is unset or empty."""
        found: Any = ldap
        for attribute in self.attributes:
            found = getattr(found, attribute)
            if found is None:
                return None
        if isinstance(found, bool):
            return str(found).lower()
        return str(found) or None


def _options(model: type[Model], attributes: tuple[str, ...], path: str) -> Iterator[TypedOption]:
    for name, info in model.model_fields.items():
        attribute_path = (*attributes, name)
        where = f"{path}.{info.alias}"
        for mark in info.metadata:
            if isinstance(mark, Option):
                yield TypedOption(attribute_path, where, mark.name, mark.reserved)
        if nested := _nested(info.annotation):
            yield from _options(nested, attribute_path, where)


def _nested(annotation: Any) -> type[Model] | None:
    candidates = (annotation, *getattr(annotation, "__args__", ()))
    return next((item for item in candidates if isinstance(item, type) and issubclass(item, Model)), None)


OPTIONS: Final = tuple(_options(Ldap, (), "spec.ldap"))
"""The options rendered from fields that are annotated with `Option`."""

OWNED: Final = frozenset(option.name for option in OPTIONS if option.reserved) | {
    "user",
    "password",
    "tls_cacertfile",
    "driver",
    "domain_config_dir",
}
"""Options that extraOptions must not set."""


@dataclass(frozen=True, slots=True)
class BindCredentials:
    username: str
    password: str = field(repr=False)


def denial(name: str, *, read_only: bool) -> str | None:
    """Explain why extraOptions must not set this option, or return None. Letter case is ignored."""
    plain = name.lower()
    as_written = "" if plain == name else " (option names are compared without regard to letter case)"
    if plain in OWNED:
        return f'option "{name}" is owned by the operator: use the typed field instead{as_written}'
    if read_only and plain in WRITABLE:
        return (
            f'option "{name}" conflicts with readOnly: true;'
            f" set readOnly to false to write to the directory{as_written}"
        )
    return None


def section(ldap: Ldap, extra: Mapping[str, str], credentials: BindCredentials, ca_file: str | None) -> dict[str, str]:
    """Build the `[ldap]` section. `extra` is validated, comes from `completed_options`, and takes precedence."""
    values = {option.name: value for option in OPTIONS if (value := option.value(ldap)) is not None}
    values |= {"user": credentials.username, "password": credentials.password}
    if ca_file:
        values["tls_cacertfile"] = f"{MOUNT}/{ca_file}"
    if ldap.read_only:
        values |= dict.fromkeys(WRITABLE, "false")

    timeouts = connection_defaults(extra.get("page_size", ""), is_pooled=ldap.pool is None or ldap.pool.enabled)
    public = {"tls_cacertdir": SYSTEM_CA_DIR} if uses_system_cas(ldap, extra) else {}
    return {**timeouts, **values, **extra, **public}


# --- rendering


def conf_key(domain: str) -> str:
    return f"keystone.{domain}.conf"


def ca_key(domain: str) -> str:
    """Data key of a domain's CA bundle; it does not match the `keystone.*.conf` that Keystone scans for."""
    return f"{domain}{CA_SUFFIX}"


def secrets(backend: KeystoneIdentityBackend) -> tuple[str, ...]:
    ldap = backend.spec.ldap
    if ldap is None:
        return ()
    names = [ldap.bind_credentials_secret_ref.name, *([ldap.tls.ca_bundle_secret_ref.name] if ldap.tls else [])]
    return tuple(dict.fromkeys(names))


def render(backend: KeystoneIdentityBackend, inputs: RenderInputs) -> Rendered:
    ldap = backend.spec.ldap
    domain = backend.spec.domain.name
    files: dict[str, bytes] = {}
    if ldap and ldap.tls and not backend.spec.keystone_ref.is_external:
        bundle = RequiredSecret(
            "CA Secret", ldap.tls.ca_bundle_secret_ref.name, "CABundleUnavailable", "spec.ldap.tls.caBundleSecretRef"
        )
        files[ca_key(domain)] = bundle.content(inputs, "ca.crt")
    values = validated_section(backend, inputs)
    files[conf_key(domain)] = _encode({"identity": {"driver": "ldap"}, "ldap": values}) + renewals(backend)
    named = "spec.ldap.bindCredentialsSecretRef with spec.extraOptions"
    return Rendered(files, fields={ca_key(domain): "spec.ldap.tls.caBundleSecretRef", conf_key(domain): named})


def validated_section(backend: KeystoneIdentityBackend, inputs: RenderInputs) -> dict[str, str]:
    """Return the backend's unescaped `[ldap]` section, or raise Skip."""
    ldap = backend.spec.ldap
    extra = backend.spec.extra_options or {}
    reference = backend.spec.keystone_ref
    if ldap is None:
        raise Skip("UnsupportedType", "spec.ldap is missing")
    _refuse_denied(ldap, extra)

    options = completed_options(ldap, extra, backend.status.disabled_accounts)
    values = section(ldap, options, _credentials(ldap, inputs), ca_key(backend.spec.domain.name) if ldap.tls else None)
    _refuse_unreadable(values)
    if not reference.is_external:
        return values
    if inputs.external is None:
        raise Skip("KeystoneNotFound", f"{reference.label} does not exist", pending=True)
    for error in external.errors(ldap, extra, inputs.external):
        raise Skip("OptionRefused", f"{error.path}: {error.detail}")
    return external.section(values, inputs.external, tls=uses_tls(ldap, extra))


def renewals(backend: KeystoneIdentityBackend) -> bytes:
    """Return a comment that changes the file, and so restarts the pods, whenever the domain is recreated."""
    count = backend.status.domain_renewals
    return f"# status.domainRenewals: {count}\n".encode() if count else b""


VARIANT: Final = Variant(
    secrets, render, volume="domains", main_file=lambda backend: conf_key(backend.spec.domain.name)
)


def credentials(ldap: Ldap, inputs: RenderInputs) -> BindCredentials | Fault:
    """Read the bind DN and password, without trailing newlines."""
    try:
        return _credentials(ldap, inputs)
    except Skip as skip:
        return skip.fault


def _credentials(ldap: Ldap, inputs: RenderInputs) -> BindCredentials:
    bind = RequiredSecret(
        "bind Secret",
        ldap.bind_credentials_secret_ref.name,
        "BindSecretUnavailable",
        "spec.ldap.bindCredentialsSecretRef",
    )
    why = ": anonymous binds are not supported"
    return BindCredentials(bind.line(inputs, "username", empty=why), bind.line(inputs, "password", empty=why))


def _refuse_denied(ldap: Ldap, extra: Mapping[str, str]) -> None:
    for name in sorted(extra):
        if why := denial(name, read_only=ldap.read_only):
            raise Skip("OptionRefused", f"spec.extraOptions: {why}")


def _refuse_unreadable(values: Mapping[str, str]) -> None:
    """Skip the backend even if it passed admission, because an unreadable option breaks every domain."""
    if fault := next(unreadable(values), None):
        raise Skip("OptionRefused", f"option {_unreadable(*fault)}")


def _unreadable(name: str, expected: str) -> str:
    return (
        f"{name} has a value that Keystone cannot read, which would break logins in every domain: it expects {expected}"
    )


def _encode(sections: Mapping[str, Mapping[str, str]]) -> bytes:
    try:
        return render_ini(sections).encode()
    except UnsafeValue as error:
        what = f"option {error.key}" if error.key else "an option name"
        raise Skip("UnsafeValue", f"{what} of section [{error.section}] contains a control character") from None
    except UnicodeEncodeError:
        raise Skip("UnsafeValue", "a value of section [ldap] is not valid Unicode text") from None


# --- admission


def check(spec: Spec) -> Iterator[Finding]:
    if spec.ldap is None:
        return
    for option in OPTIONS:
        value = option.value(spec.ldap)
        yield from control_characters(option.path, value)
        if value is not None and (why := syntax_fault(option.name, value)):
            yield invalid(option.path, value, why)
        if value is not None and not option.reserved and option.name in (spec.extra_options or {}):
            yield invalid(option.path, value, f"spec.extraOptions sets {option.name} too: remove it there")

    yield from _check_url(spec.ldap.url)
    yield from _check_id_attributes(spec.ldap)
    yield from _check_schemes(spec.ldap, spec.extra_options or {})
    yield from fixed_keys(
        "spec.ldap.bindCredentialsSecretRef", spec.ldap.bind_credentials_secret_ref, "username", "password"
    )
    if spec.ldap.tls:
        yield from fixed_keys("spec.ldap.tls.caBundleSecretRef", spec.ldap.tls.ca_bundle_secret_ref, "ca.crt")
    yield from _check_extra(spec.ldap, spec.extra_options or {})
    if why := trust_conflict(spec.ldap, spec.extra_options or {}):
        yield f"{why}, so this backend cannot be used together with another that uses TLS"


def _check_id_attributes(ldap: Ldap) -> Iterator[FieldError]:
    """Refuse Keystone's default, cn, where it is not the name too. Entries with one cn would share one account."""
    for noun, block in (("users", ldap.users), ("groups", ldap.groups)):
        name = block.name_attribute if block else None
        if block and name and name.lower() != "cn" and not block.id_attribute:
            yield required(
                f"spec.ldap.{noun}.idAttribute",
                f"by default, {noun} with the same cn share one ID. If Keystone already knows these {noun}, keep their"
                " IDs with idAttribute: cn. Otherwise write a unique attribute, usually that of nameAttribute",
            )


def _check_schemes(ldap: Ldap, extra: Mapping[str, str]) -> Iterator[FieldError]:
    """Refuse a CA that would protect only some addresses. Keystone cannot combine STARTTLS with ldaps://."""
    if ldap.tls and "use_tls" not in extra and "ldap://" in ldap.url and "ldaps://" in ldap.url:
        why = "spec.ldap.tls cannot protect an ldap:// address beside an ldaps:// one: use one scheme"
        yield invalid("spec.ldap.url", without_user(ldap.url), f"{why}. {PLAIN_TEXT_LINE}")


def _check_url(url: str) -> Iterator[Finding]:
    """Reject a wrong scheme and warn about other problems. Warnings omit the address, which may contain a password."""
    addresses = [part.strip() for part in url.split(",")]
    if not all(part.startswith(("ldap://", "ldaps://")) for part in addresses):
        yield invalid("spec.ldap.url", url, "each address must start with ldap:// or ldaps://")
        return
    for number, address in enumerate(addresses, 1):
        if why := address_warning(address):
            yield f"spec.ldap.url: address {number} {why}"


def address_warning(address: str) -> str:
    if any(char.isspace() for char in address):
        return "contains whitespace: separate addresses with commas"
    try:
        parts = urlsplit(address)
        host = parts.hostname
        _ = parts.port
    except ValueError:
        return "has no port between 0 and 65535, or a host that cannot be read"
    if "@" in parts.netloc:
        return (
            "contains user information, which is ignored and visible to anyone who can read this resource;"
            " use the bind Secret"
        )
    if not host:
        return "names no host"
    return (
        "contains more than scheme, host and port: the rest is not used" if parts.path.strip("/") or parts.query else ""
    )


def _check_extra(ldap: Ldap, extra: Mapping[str, str]) -> Iterator[Finding]:
    for name in sorted(extra):
        yield from _check_option(ldap, name, extra[name])
    unknown = [name for name in sorted(extra) if _NAME.fullmatch(name) and _is_unknown(ldap, name)]
    if unknown:
        yield f"spec.extraOptions: Keystone does not know these options of [ldap]: {', '.join(unknown)}"

    for option, message, is_certain in flag_problems(extra):
        path = f"spec.extraOptions[{option}]"
        yield invalid(path, extra[option], message) if is_certain else f"spec.extraOptions: {message}"


def _is_unknown(ldap: Ldap, name: str) -> bool:
    return name not in KNOWN and denial(name, read_only=ldap.read_only) is None


def _check_option(ldap: Ldap, name: str, value: str) -> Iterator[Finding]:
    path = f"spec.extraOptions[{escaped(name)}]"
    if not name:
        yield required("spec.extraOptions", "an option name must not be empty")
    elif not _NAME.fullmatch(name):
        yield invalid(path, name, "option name must match ^[A-Za-z0-9_]+$")
    elif why := denial(name, read_only=ldap.read_only):
        yield invalid(path, name, why)
    else:
        yield from _check_value(ldap, path, name, value)
    yield from (error._replace(value=quotable(name, value)) for error in control_characters(path, value))


def _check_value(ldap: Ldap, path: str, name: str, value: str) -> Iterator[Finding]:
    if name == "page_size" and not _COUNT.fullmatch(value):
        yield invalid(path, value, "page_size must be a non-negative integer")
    elif name == "use_tls" and value.lower() in TRUE_WORDS and "ldaps://" in ldap.url:
        yield invalid(
            path, value, "use_tls (STARTTLS) and an ldaps:// url exclude each other: use ldap:// or drop use_tls"
        )
    elif fault := next(unreadable({name: value}), None):
        yield invalid(path, value, _unreadable(*fault))
    elif name in KNOWN and KNOWN[name].is_number and not value.strip():
        yield f"{path}: is empty: leave the option out, or write {KNOWN[name].what}"
    elif value and (why := syntax_fault(name, value)):
        yield invalid(path, value, why)
    elif why := syntax_fault(name, value) or value_warning(name, value):
        yield f"{path}: {value!r} {why}"
