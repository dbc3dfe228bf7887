"""Build files for kolla-ansible's custom configuration folder, each of which Ansible renders as a Jinja template."""

import re
from typing import Final

from moorage.keystone.export import Domain
from moorage.runtime.manifests.files import Note

from .current.deployment import Deployment, Kolla
from .current.kolla import secret_template
from .current.values import JINJA_OPENING, Value, is_ansible_template
from .identity_parts import BIND_OPTIONS
from .model import Conflict, File, Output, Step
from .reasons import Reason

CONFIG: Final = "/etc/kolla/config"


def copied(name: str, text: str, *, secret: bool) -> File:
    return File(f"config/{name}", jinja_literal(text), f"Copy to {CONFIG}/{name}.", secret)


def merged(name: str, template: bytes, current: Deployment) -> File:
    """Return a file that the user must merge with any existing file of that name.

    If the cloud has such a file, ours is outside `config`, so that copying that tree replaces nothing.
    """
    existing = current.file(name)
    if existing and existing.text.encode() != template:
        return File(f"add-to-{existing.path.name}", template, f"Merge into {CONFIG}/{name}.")
    return File(f"config/{name}", template, f"Copy to {CONFIG}/{name}, or merge it into the file that is there.")


def jinja_literal(text: str) -> bytes:
    """Return a template that renders as `text`. A raw block would end at an `endraw` in a password."""
    return JINJA_OPENING.sub("{{ '{' }}", text).encode()


def domain_template(domain: Domain, current: Deployment) -> bytes:
    """Return the domain's file, with variables for the credentials that have one."""
    assert isinstance(domain.settings, bytes)
    lines = []
    for line in jinja_literal(domain.settings.decode()).decode().split("\n"):
        name = line.partition(" = ")[0]
        template = reference(domain, name, current) if name in BIND_OPTIONS else None
        lines.append(f"{name} = {template}" if template else line)

    return "\n".join(lines).encode()


def reference(domain: Domain, option: str, current: Deployment) -> str | None:
    return secret_template(current, domain.options[option], current.domain_option(domain.name, option))


def kept_template(secret: Value) -> Step:
    return Step(f"Make sure that the variable at {secret.place} has the manifest's secret. Moorage cannot read it.")


def replaced_template(present: Value, secret: str) -> Output:
    if present.is_reference and not present.is_unresolved() and present.data != secret:
        yield Step(
            f"The variable at {present.place} differs from the manifest's secret, which replaces it. If the variable"
            " is the newer one, update the Secret and export again before you deploy."
        )


def plain_password(domain: Domain, current: Deployment) -> Output:
    if current.kolla and not reference(domain, "password", current):
        fix = how_to_hide(domain.options["password"], current.kolla)
        yield Note(domain.file_name, f"has the bind password in plain text; {fix}")


def how_to_hide(secret: str, kolla: Kolla) -> str:
    tag = " with the tag !unsafe" if is_ansible_template(secret) else ""
    when = "" if kolla.passwords else " while that file is decrypted"
    return f"to keep it out, store it{tag} in exactly one variable of passwords.yml, and export again{when}"


_NAMED_RELEASES = {"victoria": "2020.2", "wallaby": "2021.1", "xena": "2021.2", "yoga": "2022.1", "zed": "2022.2"}
"""kolla-ansible has used numbers since then."""


def release_of(current: Deployment) -> str:
    """Return a release such as 2026.1, or "" if the variables name none."""
    release = current.variable("openstack_release").text()
    release = _NAMED_RELEASES.get(release, release)
    return release if re.match(r"\d{4}\.\d", release) else ""


def require_release(current: Deployment, oldest: str, feature: str) -> Output:
    release = release_of(current)
    if release and release < oldest:
        why = f"{feature} needs kolla-ansible for OpenStack {oldest} or later; upgrade first"
        yield Conflict(Reason.SETTING_INCOMPATIBLE, current.variable("openstack_release").place, why)
