"""Say how to take a domain off the Keystone hosts. No deployment tool deletes settings that it once installed."""

import shlex
from collections.abc import Iterable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import Final

from moorage.core.errors import InputError
from moorage.runtime.manifests.files import Note

from .current import files
from .current.deployment import DOMAIN_FILE, Deployment
from .identity_parts import DOMAINS_DIR
from .kolla_files import CONFIG, jinja_literal
from .model import Cloud, Step

NO_USERS: Final = "(!(objectClass=*))"
"""The `user_filter` of a directory that an export has closed."""


def kolla_undeclared(declared: Iterable[str], current: Deployment) -> Iterator[Note]:
    """Name each directory that admits users although it has no manifest."""
    known = set(map(str.lower, declared))
    for name, source in sorted(current.domain_files.items()):
        is_open = current.domains[name].options and current.domain_option(name, "user_filter").data != NO_USERS
        if is_open and name.lower() not in known:
            fix = f"Import it, or to end their logins, {kolla_clean_up(name, current)}"
            yield Note(source.label, f"the domain {name} has no manifest, and its users can still log in. {fix}")


def kolla_clean_up(domain: str, current: Deployment) -> str:
    name = f"keystone/domains/keystone.{domain}.conf"
    own = f"{current.setting('node_custom_config').text(CONFIG)}/{name}"
    copy = f"{current.setting('node_config_directory').text('/etc/kolla')}/{name}"

    script = f"rm -f {shlex.quote(copy)} && systemctl restart kolla-keystone-container"
    on_hosts = f"ansible keystone -i INVENTORY -b -f 1 -m shell -a {shlex.quote(jinja_literal(script).decode())}"
    return f"delete its file and the hosts' copy, and restart Keystone: `rm -f {shlex.quote(own)} && {on_hosts}`"


def steps(cloud: Cloud, layout: str, out: Path, recorded: Iterable[str]) -> Iterator[Step]:
    """Yield a removal step for each domain that was exported before and is no longer declared.

    `recorded` are the files of the last export into `out`.
    """
    declared = {domain.name for domain in cloud.identity.domains} if cloud.identity else set()
    for name in recorded:
        for domain, removal in _exported(out / name, layout, cloud.current):
            if domain not in declared:
                yield Step(
                    f"The domain {domain} is no longer exported. To end its logins, unless you already did, {removal}."
                )


def _exported(path: Path, layout: str, current: Deployment) -> Iterator[tuple[str, str]]:
    """Yield each domain in an exported file, and how to remove it."""
    stored = "DELETE /v3/domains/ID/config, as deleting an applied backend does"
    if named := DOMAIN_FILE.fullmatch(path.name):
        file = kolla_clean_up(named[1], current) if layout.startswith("kolla") else _from_hosts(named[1])
        yield named[1], stored if named[2] == "json" else file

    with suppress(InputError):
        if path.name in ("add-to-user_secrets.yml", "keystone-values.yaml"):
            document = files.yaml_documents(Deployment(), files.read(path), ansible=True)[0]
            for domain in document.get("keystone_ldap").fields():
                yield domain, f"remove it from keystone_ldap, {_from_hosts(domain)}"
            for domain in document.get("conf", "ks_domains").fields():
                yield domain, f"upgrade the release and {stored}"


def _from_hosts(domain: str) -> str:
    return f"delete {DOMAINS_DIR}/keystone.{domain}.conf on every Keystone host, and restart Keystone"
