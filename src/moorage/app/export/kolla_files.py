"""Build files for kolla-ansible's custom configuration folder, each of which Ansible renders as a Jinja template."""

from __future__ import annotations

import re
from typing import Final

from .current.deployment import Deployment
from .manifests import JINJA_OPENING
from .model import Conflict, File, Output
from .reasons import Reason

CONFIG: Final = "/etc/kolla/config"


def copied(name: str, text: str, *, secret: bool) -> File:
    return File(f"config/{name}", jinja_literal(text), f"Copy to {CONFIG}/{name}.", secret)


def merged(name: str, template: bytes, current: Deployment) -> File:
    """If the cloud has such a file, ours is outside `config`, so that copying that tree replaces nothing."""
    existing = current.file(name)
    if existing and existing.text.encode() != template:
        return File(f"add-to-{existing.path.name}", template, f"Merge into {CONFIG}/{name}.")
    return File(f"config/{name}", template, f"Copy to {CONFIG}/{name}, or merge it into the file that is there.")


def jinja_literal(text: str) -> bytes:
    """Return a template that renders as `text`. A raw block would end at an `endraw` in a password."""
    return JINJA_OPENING.sub("{{ '{' }}", text).encode()


def require_release(current: Deployment, oldest: str, feature: str) -> Output:
    release = current.variable("openstack_release")
    if re.match(r"\d{4}\.\d", release.text()) and release.text() < oldest:
        why = f"{feature} needs kolla-ansible for OpenStack {oldest} or later; upgrade first"
        yield Conflict(Reason.SETTING_INCOMPATIBLE, release.place, why)
