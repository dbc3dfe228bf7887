"""Read the variables in kolla-ansible's configuration folder, and render its templates as far as they allow."""

import os
import re
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Final

from moorage.core.errors import InputError
from moorage.keystone.importing.oidc_settings import SYSTEM_CAS
from moorage.render.ini import encode
from moorage.runtime.manifests.files import Note, text_of

from . import files, inventory
from .deployment import Deployment, Kolla, Source
from .references import ESCAPE_DOLLARS, Variables
from .values import Rendered, Value, changes_in_ansible

INCLUDE_BACKENDS: Final = "{% include 'moorage-backends.conf' ignore missing %}"
"""The line that adds an export's sections to the operator's cinder-volume.conf."""
_DEFAULTS: Final = {
    "node_config": "{{ CONFIG_DIR }}",
    "node_custom_config": "{{ node_config }}/config",
    "node_config_directory": "/etc/kolla",
    "kolla_certificates_dir": "{{ node_config }}/certificates",
    "openstack_cacert": "",
    "cinder_backend_ceph_name": "rbd-1",
    "enable_openstack_core": True,
    "enable_horizon": "{{ enable_openstack_core | bool }}",
    "keystone_remote_id_attribute_oidc": "HTTP_OIDC_ISS",
    "keystone_federation_oidc_claim_delimiter": ";",
    "keystone_federation_oidc_response_type": "id_token",
    "keystone_federation_oidc_scopes": "openid email profile",
}
_RENDERED_FOLDERS: Final = {
    "domains/*": "keystone/domains",
    "httpd-keystone.conf": "keystone-httpd",
    "wsgi-keystone.conf": "keystone",
}


def read_variables(deployment: Deployment, folder: Path, paths: Sequence[Path], *, strict: bool) -> None:
    """Set `deployment.kolla` and its variables. With `strict`, only passwords.yml may be unreadable."""
    kolla = deployment.kolla = Kolla(folder)
    passwords = folder / "passwords.yml"
    declared: dict[str, Value] = {}

    for path in sorted(dict.fromkeys([*paths, *filter(os.path.lexists, [passwords])]), key=_precedence):
        fields = _fields(deployment, path, strict=strict and path != passwords)
        kolla.has_globals |= path.name == "globals.yml" and fields is not None
        for name, value in (fields or {}).items():
            kolla.definitions.setdefault(name, []).append(value)
            declared[name] = value

    defaults = {"CONFIG_DIR": str(folder.absolute()), **(_DEFAULTS if kolla.has_globals else {})}
    kolla.variables = Variables(defaults | {name: value.data for name, value in declared.items()})
    kolla.defaults = {
        name: Value(kolla.variables.resolve(data), "kolla-ansible's defaults", name, deployment.unchecked)
        for name, data in defaults.items()
    }

    for name, values in kolla.definitions.items():
        values[:] = [replace(item, data=kolla.variables.resolve(item.data), template=item.data) for item in values]
        (kolla.passwords if values[-1].file == str(passwords) else deployment.variables)[name] = values[-1]


def _precedence(path: Path) -> tuple[object, int]:
    return inventory.precedence(path), {"globals.yml": 0, "passwords.yml": 1}.get(path.name, 2)


def _fields(deployment: Deployment, path: Path, *, strict: bool) -> dict[str, Value] | None:
    try:
        source = files.read(path)
        deployment.sources.append(source)
        if not source.text.startswith("$ANSIBLE_VAULT"):
            return files.yaml_documents(deployment, source, ansible=True)[0].fields()
        why = "it is encrypted with Ansible Vault"
    except InputError as error:
        if strict:
            raise InputError(error.what, f"not checked: {error.why}", error.fix) from None
        may_quote_password = path.name == "passwords.yml" and os.access(path, os.R_OK)
        why = f"{error.what}: {'is not valid YAML for variables' if may_quote_password else error.why}"

    not_checked(deployment, str(path), why)
    return None


def not_checked(deployment: Deployment, place: str, why: str) -> None:
    note = Note(place, f"not checked: {why}, so the settings that depend on it are unknown")
    deployment.unread.add(note)
    deployment.unchecked.add(note)


def local_path(kolla: Kolla, name: str) -> Path:
    """Return the path that a variable names, or its counterpart in the configuration folder if it does not exist.

    In a copy of the folder, variables still name the original.
    """
    return Path(name) if os.path.exists(name) else kolla.folder / name.removeprefix("/etc/kolla/")


def deployed_file(kolla: Kolla, name: str) -> Source | None:
    """Return a file that kolla-ansible rendered, if this is also a Keystone host and the user may read it."""
    with suppress(InputError):
        return files.read(kolla.folder / name)
    return None


def container_file(deployment: Deployment, name: str) -> str:
    """Return a CA bundle as Keystone's container has it, or raise InputError."""
    if name not in SYSTEM_CAS:
        custom = deployment.setting("node_custom_config").text()
        return text_of(name.replace("/etc/keystone/domains/", f"{custom}/keystone/domains/"))

    paths = list(filter(os.path.exists, SYSTEM_CAS))[:1]
    if deployment.variable("kolla_copy_ca_into_containers").is_true():
        paths += sorted(map(str, Path(deployment.setting("kolla_certificates_dir").text()).glob("ca/*.crt")))
    return "\n".join(map(text_of, paths))


def rendered(kolla: Kolla, source: Source, deployed_in: str = "") -> Source:
    """Resolve a template. The deployed file may be older, so it supplies only what the variables cannot."""
    text = kolla.variables.render(source.text.replace(INCLUDE_BACKENDS, ""))
    if not isinstance(text, Rendered):
        folder = next((name for pattern, name in _RENDERED_FOLDERS.items() if source.path.match(pattern)), deployed_in)
        deployed = deployed_file(kolla, f"{folder}/{source.path.name}") if folder else None
        if re.search(r"\{[%#]|^\$ANSIBLE_VAULT", text):
            text = Rendered(deployed.text) if deployed else text
        else:
            text = "\n".join(_line(kolla, line, deployed.text if deployed else "") for line in text.split("\n"))

    return source._replace(text=text, template=source.text)


def _line(kolla: Kolla, template: str, deployed: str) -> str:
    line = kolla.variables.render(template)
    if isinstance(line, Rendered):
        return line

    found = [other for other in deployed.split("\n") if other.startswith(template.partition("{{")[0])]
    return found[0] if len(found) == 1 else template


def secret_template(deployment: Deployment, secret: str, current: Value | None, *, as_json: bool = False) -> str | None:
    """Return Jinja for an INI value or a JSON string that keeps `secret` out of a file, or None.

    `current` is the value in the present file. Its template stays, unless it is known to give another secret.
    """
    passwords = deployment.kolla.passwords if deployment.kolla else {}
    equal = {name: value for name, value in passwords.items() if value.data == secret and name.isidentifier()}
    mangled = {name for name, value in equal.items() if changes_in_ansible(value.data)}

    if current and current.is_reference and (current.data == secret or current.is_unresolved()):
        template = str(current.template)
        if mangled.isdisjoint(re.findall(r"\w+", template)):
            return template

    names = [name for name in equal if name not in mangled]
    if len(names) != 1:
        return None
    if as_json:
        return f"{{{{ {names[0]} | to_json }}}}"
    if encode(secret) == secret:
        return f"{{{{ {names[0]} }}}}"
    return None if r"\$" in secret else f'"{{{{ {names[0]} | {ESCAPE_DOLLARS} }}}}"'
