"""`moorage delegation master-key`."""

from contextlib import AsyncExitStack
from dataclasses import asdict
from operator import itemgetter
from pathlib import Path

import click

from moorage.cli.options import output_option
from moorage.core.meta import JsonObject

from .options import config_option, print_records, run


@click.group("master-key")
def master_key() -> None:
    """Rotate the master key while the service runs.

    Run `add`, copy the key file to every node, then run `rotate` on one node.

    Example:  moorage delegation master-key status
    """


@master_key.command()
@config_option
def add(config_path: Path) -> None:
    """Append a new key to the key file, without using it yet.

    Example:  moorage delegation master-key add --config delegation.conf
    """
    from moorage.delegation.config import load_config
    from moorage.delegation.master_key_rotation import add_key

    path = load_config(config_path).storage.master_key_file
    click.echo(f"Added key {add_key(path)} to {path}")
    click.echo("Next: back the file up, copy it to every node, and run `moorage delegation master-key rotate`")


@master_key.command()
@config_option
def rotate(config_path: Path) -> None:
    """Activate the file's last key and re-encrypt the store.

    Every node must have the key first. If the command is interrupted, repeat it.

    Example:  moorage delegation master-key rotate --config delegation.conf
    """
    from moorage.delegation import master_key_rotation
    from moorage.delegation.audit.log import AuditLog
    from moorage.delegation.audit.rollback import RollbackGuard
    from moorage.delegation.config import load_config
    from moorage.delegation.master_key import MasterKey, key_id
    from moorage.delegation.store.base import closing_store
    from moorage.delegation.store.opening import open_store

    config = load_config(config_path)
    keys = MasterKey(config.storage.master_key_file)

    async def work() -> int:
        async with closing_store(await open_store(config.storage)) as store, AsyncExitStack() as stack:
            directory = config.delegation.audit_directory
            audit = AuditLog(directory, lambda: keys.audit_key, guard=RollbackGuard(store, directory))
            stack.push_async_callback(audit.close)
            return await master_key_rotation.rotate(store, keys, audit)

    count = run(work())
    click.echo(f"Key {key_id(keys.fingerprint)} is active. Records encrypted again: {count}")


@master_key.command()
@config_option
@output_option
def status(config_path: Path, output: str) -> None:
    """List this node's keys and how many values each encrypts.

    Example:  moorage delegation master-key status --config delegation.conf
    """
    from moorage.delegation.config import load_config
    from moorage.delegation.master_key import MasterKey
    from moorage.delegation.master_key_rotation import key_usage
    from moorage.delegation.store.base import closing_store
    from moorage.delegation.store.opening import open_store

    options = load_config(config_path).storage

    async def work() -> list[JsonObject]:
        async with closing_store(await open_store(options)) as store:
            return [asdict(use) for use in await key_usage(store, MasterKey(options.master_key_file))]

    columns = {"KEY": itemgetter("id"), "STATE": itemgetter("state"), "VALUES": itemgetter("encrypted_values")}
    print_records(run(work()), output, columns)
