"""The files of LDAP domains."""

from __future__ import annotations

from moorage.app.export import identity_parts
from moorage.app.export.kolla_files import jinja_literal
from moorage.app.export.model import Cloud, File, Output

from .folder import Folder


def layout(cloud: Cloud, _folder: Folder) -> Output:
    files = identity_parts.domain_files(cloud.identity) if cloud.identity else {}
    for name, content in files.items():
        yield File(f"config/keystone/domains/{name}", jinja_literal(content.decode()), "A directory.", secret=True)
