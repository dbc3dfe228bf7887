"""Recover an LDAP backend's previous settings from the files that the Keystone Deployment mounts."""

from dataclasses import dataclass, field

from moorage.core.meta import JsonObject
from moorage.keystone.backend_settings.ldap.trust import implies_start_tls
from moorage.keystone.backend_settings.ldap.variant import OPTIONS, OWNED, BindCredentials, ca_key, conf_key
from moorage.keystone.backend_settings.render_inputs import Data
from moorage.keystone.types.backend import KeystoneIdentityBackend, Ldap
from moorage.render.ini import read_ini


@dataclass(frozen=True, slots=True)
class MountedConfig:
    """A domain's files and the settings they were rendered from. The names of the source Secrets are placeholders."""

    files: Data = field(repr=False)
    ldap: Ldap
    extra: dict[str, str]
    credentials: BindCredentials
    ca: bytes | None


def mounted_config(domain: str, mounted: Data, desired: Data) -> MountedConfig | None:
    """Parse the mounted files, or return None if they are not a rendered LDAP configuration.

    Comments come from `desired`: they count domain renewals, which must restart the pods even while a change is held.
    """
    key = conf_key(domain)
    ca = mounted.get(ca_key(domain))
    try:
        lines = [line for line in mounted[key].splitlines(keepends=True) if not line.startswith(b"#")]
        options = read_ini(b"".join(lines).decode())["ldap"]
        ldap = _spec(options, has_ca=ca is not None)
        credentials = BindCredentials(options["user"], options["password"])
    except KeyError, ValueError:
        return None
    lines += [line for line in desired[key].splitlines(keepends=True) if line.startswith(b"#")]
    extra = {name: value for name, value in options.items() if name not in OWNED}
    if implies_start_tls(ldap, extra):  # a file has no implied options
        extra["use_tls"] = "false"
    return MountedConfig({**mounted, key: b"".join(lines)}, ldap, extra, credentials, ca)


def with_mounted_secrets(
    backend: KeystoneIdentityBackend, secrets: dict[str, Data | None], mounted: Data
) -> dict[str, Data | None]:
    """Replace the contents of a backend's Secrets with the values in its mounted files, if it has any."""
    ldap = backend.spec.ldap
    config = mounted_config(backend.spec.domain.name, mounted, mounted)
    if ldap is None or config is None:
        return secrets

    name = ldap.bind_credentials_secret_ref.name
    bind = {"username": config.credentials.username.encode(), "password": config.credentials.password.encode()}
    secrets = secrets | {name: {**(secrets[name] or {}), **bind}}

    if ldap.tls and config.ca:
        name = ldap.tls.ca_bundle_secret_ref.name
        secrets[name] = {**(secrets[name] or {}), "ca.crt": config.ca}
    return secrets


def _spec(options: dict[str, str], *, has_ca: bool) -> Ldap:
    spec: JsonObject = {"bindCredentialsSecretRef": {"name": "mounted"}}
    if has_ca:
        spec["tls"] = {"caBundleSecretRef": {"name": "mounted"}}
    for option in OPTIONS:
        *parents, name = option.path.removeprefix("spec.ldap.").split(".")
        if option.name in options and parents != ["pool"]:  # pooling affects neither the probe nor other backends
            node = spec
            for parent in parents:
                node = node.setdefault(parent, {})
            node[name] = options[option.name]
    return Ldap.model_validate(spec)
