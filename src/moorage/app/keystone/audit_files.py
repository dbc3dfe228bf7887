"""Take the audit's inputs from the files of `--current`."""

from moorage.app.export.current import kolla
from moorage.app.export.current.deployment import Deployment, Source
from moorage.app.export.current.files import add_ini
from moorage.core.meta import JsonObject
from moorage.keystone.audit.snapshot import Conf


def keystone_conf(deployment: Deployment) -> Conf | None:
    """Read the options of keystone.conf and its overrides, or return None if there are none.

    The files of other services are left out, because they have options of the same names.
    """
    keystone = Deployment()
    for pattern in ("global.conf", "keystone.conf", "keystone.conf.d/*"):
        for source in deployment.sources:
            if source.path.match(pattern) and not any(source.path == item.path for item in deployment.apache):
                add_ini(keystone, _rendered(deployment, source))

    # Only the deployed file has the options of kolla-ansible's own template.
    if deployment.kolla and (deployed := kolla.deployed_file(deployment.kolla, "keystone/keystone.conf")):
        keystone = Deployment()
        add_ini(keystone, deployed)

    options = {
        (section, name): None if value.is_unresolved() else value.text()
        for section, values in keystone.sections.items()
        for name, value in values.items()
    }
    # Every deployed file names a database. In a file of overrides, a missing option proves nothing.
    is_complete = ("database", "connection") in options and not keystone.unchecked
    return Conf(options, is_complete) if options else None


def domain_sources(deployment: Deployment) -> list[Source]:
    """List the domain files, including each host's copy and the files in Secrets."""
    copies = [_rendered(deployment, source) for source in deployment.sources if source.domain]
    return [*copies, *deployment.domain_files.values()]


def _rendered(deployment: Deployment, source: Source) -> Source:
    return kolla.rendered(deployment.kolla, source) if deployment.kolla else source


def default_directory(conf: Conf | None) -> dict[str, JsonObject]:
    """Return the directory that keystone.conf itself configures, if any, like a domain file without its password."""
    config: JsonObject = {}
    for (section, name), value in conf.options.items() if conf else ():
        if section in ("identity", "ldap") and name != "password" and value is not None:
            config.setdefault(section, {})[name] = value
    return {"keystone.conf": config} if "ldap" in config else {}
