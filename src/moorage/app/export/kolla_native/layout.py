"""Join the parts of the layout, and add the steps that they share."""

import re
import shlex
from collections.abc import Iterator, Sequence
from pathlib import Path

from moorage.app.export.current import files
from moorage.app.export.current.deployment import Source
from moorage.app.export.model import Cloud, File, Output, Step
from moorage.keystone.export import OidcLogin

from . import domains, overrides, providers, volumes
from .folder import Folder
from .provider_limits import public_name


def layout(cloud: Cloud, folder: Folder) -> Output:
    """Yield the files, conflicts and steps of the domains, providers and volume backends.

    Each part also runs without backends, so that it notices those that were removed.
    """
    yield from overrides.unread_inputs(cloud.current, folder)

    identity = [*domains.layout(cloud, folder), *providers.layout(cloud, folder)]
    storage = list(volumes.layout(cloud, folder))
    output = [*identity, *storage]

    files = [item for item in output if isinstance(item, File)]
    yield from overrides.unread_inventory(files, cloud.current, folder)
    yield from folder.place(files)
    yield from (item for item in output if not isinstance(item, File) and not _comes_last(item))

    tags = []
    if _has_files(identity):
        tags.append("keystone")
    if _has_files(identity) and cloud.current.setting("enable_horizon").is_true():
        tags.append("horizon")
        yield from _horizon_steps(cloud)
    if storage:
        tags += ["cinder", "nova"]

    if tags:
        yield Step(f"Run `{_reconfigure_command(folder, tags)}`.")
    if "keystone" in tags:
        yield Step("Run `moorage apply`, which checks the result and assigns the roles.")
    yield from filter(_comes_last, output)


def _reconfigure_command(folder: Folder, tags: Sequence[str]) -> str:
    words = ["kolla-ansible", "reconfigure", "-i", "INVENTORY", "--tags", ",".join(tags)]
    if folder.path.resolve() != Path("/etc/kolla").resolve():
        words += ["--configdir", str(folder.path.absolute())]

    return shlex.join(words)


def _has_files(output: Sequence[object]) -> bool:
    return any(isinstance(item, File) for item in output)


def _comes_last(item: object) -> bool:
    return isinstance(item, Step) and item.after_deployment


def _horizon_steps(cloud: Cloud) -> Iterator[Step]:
    """Yield the steps that bring the domains and providers on Horizon's login page up to date.

    kolla-ansible lists the providers itself, but the site's own settings come after that list.
    """
    current = cloud.current
    new = [name for name in (cloud.logins.domains if cloud.logins else ()) if name not in current.domains]
    choices = current.variable("horizon_keystone_domain_choices").fields()

    if new and not current.variable("horizon_keystone_multidomain").is_true():
        yield Step("Set horizon_keystone_multidomain to true, so that Horizon asks for a domain.")
    if len(choices) > 1 and (missing := [name for name in new if name not in choices]):
        yield Step(f"Add {', '.join(missing)} to horizon_keystone_domain_choices.")

    logins = cloud.identity.oidc_logins if cloud.identity else ()
    providers = current.kolla.providers if current.kolla else ()
    kept = {login.provider for login in logins} | {item.name for item in providers if item.origin == "other"}
    removed = [item.name for item in providers if item.origin == "moorage" and item.name not in kept]

    custom = Path(current.setting("node_custom_config").text(), "horizon")
    for settings in map(files.read, sorted(custom.rglob("_9999-custom-settings.py"))):
        yield from _provider_steps(settings, logins)
        yield from (Step(f"Remove {name} from {settings.label}.") for name in removed if _offers(settings, name))
        if new and _replaces(settings, "OPENSTACK_KEYSTONE_DOMAIN_CHOICES"):
            yield Step(f"Add {', '.join(new)} to OPENSTACK_KEYSTONE_DOMAIN_CHOICES in {settings.label}.")


def _provider_steps(settings: Source, logins: Sequence[OidcLogin]) -> Iterator[Step]:
    for login in logins:
        choice = f"{login.provider}_{login.oidc.protocol_id}"
        if _offers(settings, login.provider):
            continue

        lines = {
            "WEBSSO_CHOICES": f"WEBSSO_CHOICES += ({(choice, public_name(login) or login.provider)!r},)",
            "WEBSSO_IDP_MAPPING": f"WEBSSO_IDP_MAPPING[{choice!r}] = {(login.provider, login.oidc.protocol_id)!r}",
        }
        for name, line in lines.items():
            if _replaces(settings, name):
                yield Step(f"End {settings.label} with the line `{line}`, because it replaces kolla-ansible's {name}.")


def _offers(settings: Source, provider: str) -> bool:
    return re.search(rf"['\"]{re.escape(provider)}(_openid)?['\"]", settings.text) is not None


def _replaces(settings: Source, name: str) -> bool:
    return re.search(rf"(?m)^[ \t]*{name}[ \t]*=(?!.*{name})", settings.text) is not None
