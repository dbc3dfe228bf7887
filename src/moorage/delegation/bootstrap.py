"""Set up a directory for the service: configuration, master key, store and, for trials, a local CA."""

import configparser
import io
from collections.abc import Mapping
from pathlib import Path
from typing import Final
from urllib.parse import urlsplit

import structlog

from moorage.core.errors import InputError, MoorageError
from moorage.process.files import create_directory, write_atomic

from .audit.checkpoint import Checkpoint
from .audit.store_identity import new_store_id
from .config import Config, load_config
from .config_file import CONFIG_NAME
from .master_key import FINGERPRINT_KEY, MasterKey, generate_master_key
from .spiffe.dev import DevAuthority
from .store.base import Transaction
from .store.deferred import is_outage
from .store.opening import open_store

DEV_DIRECTORY: Final = "dev"
DEV_SERVICES: Final = ("heat", "glance")


def write_config(directory: Path, options: Mapping[str, Mapping[str, object]], *, dev: bool) -> Config:
    """Write and validate a new configuration. Options that are None are left out, and existing keys are kept."""
    create_directory(directory, 0o700)
    if not (directory / "master.key").exists():
        write_atomic(directory / "master.key", generate_master_key())

    parser = configparser.ConfigParser(interpolation=None)
    for section, values in options.items():
        parser[section] = {name: str(value) for name, value in values.items() if value is not None}
    parser.read_dict({"storage": {"master_key_file": "master.key"}})
    if dev:
        _add_dev_authority(directory / DEV_DIRECTORY, parser)

    text = io.StringIO()
    parser.write(text)
    path = directory / CONFIG_NAME
    write_atomic(path, text.getvalue().encode())

    try:
        return load_config(path)
    except InputError:
        path.unlink()  # so that the command can be repeated with corrected options
        raise


async def create_store(config: Config) -> None:
    """Create the store unless it exists, and tie it to the master key."""
    try:
        await _create_store(config)
    except MoorageError as error:
        # The chart can run this before every start, and a store that the node has used needs no creating.
        if not is_outage(config, error):
            raise
        structlog.get_logger(__name__).warning("existing_store_unavailable", detail=str(error))


async def _create_store(config: Config) -> None:
    master_key = MasterKey(config.storage.master_key_file)
    store = await open_store(config.storage, create=True)
    try:
        if not any(await store.get(FINGERPRINT_KEY)):
            # A new store holds nothing that was revoked, so the log of an earlier store must not stop it.
            history = Checkpoint.load(config.delegation.audit_directory)
            history.add(new_store_id())
            for key, value in history.entries():
                await store.commit(Transaction({key: 0}, {key: value}))
        await master_key.bind(store)
    finally:
        await store.close()


def _add_dev_authority(directory: Path, parser: configparser.ConfigParser) -> None:
    trust_domain = parser["spiffe"]["trust_domain"]
    exists = (directory / "bundle.json").exists()
    authority = DevAuthority.load(directory) if exists else DevAuthority.create(directory, trust_domain)
    hosts = {"localhost", "127.0.0.1", urlsplit(parser["oauth2"]["internal_endpoint"]).hostname or "localhost"}
    authority.x509_svid(f"spiffe://{trust_domain}/service/delegation", directory / "server", hosts=sorted(hosts))
    for name in DEV_SERVICES:
        authority.x509_svid(f"spiffe://{trust_domain}/service/{name}", directory / name)
    certificate = {"cert_file": f"{DEV_DIRECTORY}/server.pem", "key_file": f"{DEV_DIRECTORY}/server.key"}
    parser.read_dict({"spiffe": {"bundle_file": f"{DEV_DIRECTORY}/bundle.json"}, "interface_internal": certificate})
