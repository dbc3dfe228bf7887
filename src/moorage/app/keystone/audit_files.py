"""Take the audit's inputs from the files of `--current`."""

from __future__ import annotations

from moorage.app.export.current.deployment import Deployment, Source
from moorage.app.export.current.files import add_ini
from moorage.core.meta import JsonObject
from moorage.keystone.audit.snapshot import Conf


def keystone_conf(deployment: Deployment) -> Conf | None:
    """Leave out the files of other services, which have options of the same names."""
    keystone = Deployment()
    for pattern in ("global.conf", "keystone.conf", "keystone.conf.d/*"):
        for source in deployment.sources:
            if source.path.match(pattern) and not any(source.path == item.path for item in deployment.apache):
                add_ini(keystone, source)

    options = {
        (section, name): None if value.is_unresolved() else value.text()
        for section, values in keystone.sections.items()
        for name, value in values.items()
    }
    # Every deployed file names a database. In a file of overrides, a missing option proves nothing.
    is_complete = ("database", "connection") in options and not keystone.unchecked
    return Conf(options, is_complete) if options else None


def domain_sources(deployment: Deployment) -> list[Source]:
    """Include each host's copy of a domain file, and the files in Secrets."""
    return [source for source in (*deployment.sources, *deployment.domain_files.values()) if source.domain]


def default_directory(conf: Conf | None) -> dict[str, JsonObject]:
    """keystone.conf can itself configure a directory. Return it like a domain file, without its password."""
    config: JsonObject = {}
    for (section, name), value in conf.options.items() if conf else ():
        if section in ("identity", "ldap") and name != "password" and value is not None:
            config.setdefault(section, {})[name] = value
    return {"keystone.conf": config} if "ldap" in config else {}
