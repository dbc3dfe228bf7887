"""The files of LDAP domains."""

from dataclasses import replace
from pathlib import PurePath
from typing import Final

from moorage.app.export import conflicts, identity_parts, kolla_files, removed_domains
from moorage.app.export.current.deployment import Deployment
from moorage.app.export.model import Cloud, Conflict, File, Output, Step
from moorage.app.export.reasons import Reason
from moorage.app.offline.output_folder import recorded_digests
from moorage.keystone.export import Domain

from .folder import RECORD, Folder

_DOMAINS: Final = "config/keystone/domains"
_CLOSED: Final = (
    f"\n# Moorage no longer exports this domain.\n[ldap]\nuser_filter = {removed_domains.NO_USERS}\n".encode()
)
"""kolla-ansible never deletes the hosts' copy, so the file must stay, and keep its driver and connection.

An empty file selects a second SQL driver, which Keystone refuses. An unreachable URL fails lists of role assignments.
"""


def layout(cloud: Cloud, folder: Folder) -> Output:
    identity = cloud.identity
    current = cloud.current
    declared = set()

    if identity and identity_parts.domain_files(identity):
        yield from conflicts.ignored_domain_files(identity, current)
        yield from conflicts.other_domain_folder(identity, current)
        yield from folder.ignored_config(current, Reason.DOMAINS_IGNORED)
        yield from identity_parts.create_domains(identity, current)
        for domain in identity.domains:
            name = f"{_DOMAINS}/keystone.{current.domain_named(domain.name)}.conf"
            declared.add(name)
            yield from _declared(domain, name, current, folder)

    own = folder.own_files(f"{_DOMAINS}/*")
    for name in sorted(own.keys() - declared):
        yield from _closed(name, current, folder)

    if identity or not cloud.volumes:
        handled = [PurePath(name).stem.removeprefix("keystone.") for name in own]
        handled += cloud.logins.domains if cloud.logins else ()
        yield from removed_domains.kolla_undeclared(handled, current)

    edited = (name for name in recorded_digests(folder.path / RECORD) if name.startswith(_DOMAINS) and name not in own)
    yield from removed_domains.steps(cloud, "kolla-native", folder.path, edited)


def _declared(domain: Domain, name: str, current: Deployment, folder: Folder) -> Output:
    password = current.domain_option(domain.name, "password")
    if password.is_unresolved():
        if kolla_files.reference(domain, "password", current):
            yield kolla_files.kept_template(password)
    elif password.is_reference and not kolla_files.reference(domain, "password", current):
        # Either may be the outdated one, and a plain password must not replace the variable.
        domain = replace(domain, options={**domain.options, "password": password.text()})
        yield Step(
            f"The variable at {password.place} differs from the bind Secret's password. Update the outdated one."
        )

    changes = [item for item in conflicts.replaced_domain(domain, current) if isinstance(item, Conflict)]
    if folder.is_operators(name) and not changes:
        return

    yield from (item for item in changes if name not in folder.own or item.reason is Reason.USER_IDS_CHANGED)
    yield File(name, kolla_files.domain_template(domain, current), f"The directory of {domain.name}.", secret=True)
    yield from kolla_files.plain_password(domain, current)

    if identity_parts.needs_trust(domain, current):
        yield Step(
            f"Unless {domain.options['tls_cacertfile']} in Keystone's container has the CA of {domain.name}, add it."
            f" kolla_copy_ca_into_containers adds {folder.path}/certificates/ca/*.crt to the system's bundle."
        )


def _closed(name: str, current: Deployment, folder: Folder) -> Output:
    content = folder.own[name]
    domain = PurePath(name).stem.removeprefix("keystone.")
    if not content.endswith(_CLOSED):
        content += _CLOSED
        why = f"the domain {domain} has no manifest, so the export ends its users' logins; to keep them, restore it"
        yield Conflict(Reason.BACKEND_REMOVED, str(folder.path / name), why)

    yield File(name, content, f"Admits no user of {domain}.", secret=True)
    clean_up = removed_domains.kolla_clean_up(domain, current)
    yield Step(f"Before you retire the directory or bind password of {domain}, {clean_up}.", after_deployment=True)
