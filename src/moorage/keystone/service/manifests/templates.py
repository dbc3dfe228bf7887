"""Build the pod templates of the Keystone API and its `keystone-manage` Jobs.

No shell interprets text from the resource, and no argument contains a secret.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from moorage.core.meta import JsonObject
from moorage.keystone.backend_settings.ldap.trust import SYSTEM_CA_DIR
from moorage.keystone.delivery.assembly.domains import CA_BUNDLE_KEY
from moorage.keystone.service.config.cache_backend import cache_env, cache_volumes, manage_program
from moorage.keystone.service.config.conf import CREDENTIAL_KEYS, DOMAINS, FERNET_KEYS
from moorage.keystone.types.service import PROFILE, Keystone
from moorage.openstack.workloads.pods import (
    TMP,
    Volume,
    api_container,
    config_volume,
    deployment_template,
    manage_template,
    secret_volume,
)


@dataclass(frozen=True, slots=True)
class Mounts:
    """The objects that pods mount.

    Args:
        domains: the Secret with the LDAP domain files, if any.
        paths: data keys by mount path, or empty if each file is mounted under its key.
        public: directories use both the system CAs and the combined bundle.
    """

    config: str
    domains: str | None = None
    paths: Mapping[str, str] = field(default_factory=dict)
    public: bool = False


def api_template(keystone: Keystone, mounts: Mounts, connection: str) -> JsonObject:
    """Build the API template. Key Secrets have fixed names, so a rotation does not restart the pods."""
    instance = keystone.instance
    spec = keystone.spec
    container = api_container(instance, spec.pods, spec.uwsgi, [*_ldap_ca_env(mounts), *cache_env(keystone)])
    volumes = [*_volumes(keystone, mounts), *cache_volumes(keystone)]
    return deployment_template(instance, spec.pods, container, volumes, connection=connection)


def job_template(keystone: Keystone, config: str, argv: Sequence[str], env: Sequence[JsonObject] = ()) -> JsonObject:
    """Run `keystone-manage` without the domain files, so that attaching a backend does not affect Jobs."""
    volumes = _volumes(keystone, Mounts(config))
    program = manage_program(cache_env(keystone))
    return manage_template(keystone.instance, keystone.spec.pods, volumes, argv, env, program=program)


def _volumes(keystone: Keystone, mounts: Mounts) -> list[Volume]:
    name = keystone.metadata.name
    volumes = [
        config_volume(PROFILE, mounts.config),
        secret_volume("fernet-keys", f"{FERNET_KEYS}/", f"{name}-fernet-keys"),
        secret_volume("credential-keys", f"{CREDENTIAL_KEYS}/", f"{name}-credential-keys"),
        TMP,
    ]
    if mounts.domains:
        volumes.append(secret_volume("domains", DOMAINS, mounts.domains, mounts.paths))
    return volumes


def _ldap_ca_env(mounts: Mounts) -> list[JsonObject]:
    """Preset both CA sources for libldap.

    Each domain configures only one, and the first handshake fixes the context.
    """
    if not mounts.public:
        return []
    found = {"LDAPTLS_CACERT": f"{DOMAINS}/{CA_BUNDLE_KEY}", "LDAPTLS_CACERTDIR": SYSTEM_CA_DIR}
    return [{"name": name, "value": value} for name, value in found.items()]
