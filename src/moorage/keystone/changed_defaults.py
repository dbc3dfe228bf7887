"""List the defaults of this release that change a running identity backend, for `moorage lint --upgrade`."""

from collections.abc import Iterator

from moorage.core.changed_defaults import ChangedDefault
from moorage.keystone.backend_settings.compare.provider_defaults import default_protections
from moorage.keystone.backend_settings.ldap.disabled_accounts import EVERYONE_ENABLED, as_lines, uses_enabled_defaults
from moorage.keystone.backend_settings.ldap.trust import USE_TLS, implies_start_tls
from moorage.keystone.backend_settings.mappings.schema_version import defaults_to_schema_3, permanent_roles_line
from moorage.keystone.types.backend import Spec


def of_backend(spec: Spec) -> Iterator[ChangedDefault]:
    """Yield the defaults that may be held back. The changelog also has those that always roll out."""
    if spec.ldap and uses_enabled_defaults(spec.extra_options or {}):
        effect = "accounts that the directory disables now lose access, which is held back if a service needs one"
        yield ChangedDefault("spec.extraOptions[user_enabled_invert]", effect, as_lines(EVERYONE_ENABLED))

    if spec.ldap and implies_start_tls(spec.ldap, spec.extra_options or {}):
        yield ChangedDefault(USE_TLS, "the CA turns STARTTLS on, which is held back if it fails", 'use_tls: "false"')

    if defaults_to_schema_3(spec):
        effect = "the default is 3.0, which is held back while it would remove roles that were assigned by hand"
        yield ChangedDefault("spec.mappingSchemaVersion", effect, permanent_roles_line(spec))

    for setting in default_protections(spec):
        name = setting.block.alias_of(setting.name)
        effect = f"the new default is held back until you write `{name}: {setting.default}`"
        yield ChangedDefault(setting.path, effect, f"{name}: {setting.unrecorded}")
