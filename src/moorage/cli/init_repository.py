"""The `moorage init repository` command."""

import shlex
from pathlib import Path

import click

from moorage.cli.output import print_stderr
from moorage.core.meta import Key
from moorage.core.printable import printable
from moorage.core.unfilled import unfilled


def init_repository(
    out: Path | None,
    key: Key,
    os_cloud: str = "",
    host: str = "gitlab",
    owner: str = "@cloud-owners",
    current: tuple[Path, ...] = (),
) -> None:
    from moorage.app.keystone.import_backends import check_names
    from moorage.app.repository.files import SECRETS, check_options, write_repository
    from moorage.app.repository.manifests import import_cloud
    from moorage.openstack.clouds.credentials import open_cloud

    out = out or Path(os_cloud)
    check_options(out, os_cloud, owner)
    check_names({"--name": key.name, "--namespace": key.namespace})

    with open_cloud(os_cloud) as region:
        imported = import_cloud(region, key, current, out)
    write_repository(out, imported, host, os_cloud, owner)

    click.echo(printable(f"wrote {out}, with {len(imported.teams)} teams"))
    for note in imported.notes:
        print_stderr(note)

    documents = [*imported.owners.items(), (SECRETS, imported.secrets)]
    for file, obj in ((file, obj) for file, objects in documents for obj in objects):
        for path, text in unfilled(obj):
            print_stderr(f"fill in: {file}: {obj['kind']} {obj['metadata']['name']}: {path}: {text}")

    secrets = f" {SECRETS}" if imported.secrets else ""
    print_stderr(f"Check that {owner} in CODEOWNERS is you. Then run this, and set up your git host as README.md says:")
    print_stderr(f"  cd {shlex.quote(str(out))}")
    print_stderr(f"  moorage apply cloud{secrets} --os-cloud {os_cloud} --state cloud.state --out files")
