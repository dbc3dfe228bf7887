"""The APIs of Magnum and Octavia, without workers. Each has an environment of its own.

`options` are added to the API's configuration. `printed` has the file name and text of each part of
`moorage delegation configure`.
"""

import os
import shutil
from contextlib import contextmanager

from tests.real import environments
from tests.real.ports import free_port
from tests.real.process import Command, running

from .services import merge, read

# The API parses the arguments that precede the port and the module.
SERVE = """
import pkgutil, sys
from wsgiref.simple_server import make_server
module, port = sys.argv.pop(), int(sys.argv.pop())
make_server("127.0.0.1", port, pkgutil.resolve_name(module)).serve_forever()
"""
MAGNUM_TABLES = """
import sys, sqlalchemy
from magnum.db.sqlalchemy import models
models.Base.metadata.create_all(sqlalchemy.create_engine(sys.argv[1]))
"""
OCTAVIA_TABLES = """
import sys, sqlalchemy
from octavia.common import constants
from octavia.db import base_models, models
rows = {
    models.ProvisioningStatus: constants.SUPPORTED_PROVISIONING_STATUSES,
    models.OperatingStatus: constants.SUPPORTED_OPERATING_STATUSES,
    models.LBTopology: ["SINGLE"],
    models.Protocol: ["TCP"],
    models.Algorithm: ["ROUND_ROBIN"],
    models.ClientAuthenticationMode: ["NONE"],
}
with sqlalchemy.create_engine(sys.argv[1]).begin() as connection:
    base_models.BASE.metadata.create_all(connection)
    for model, names in rows.items():
        connection.execute(sqlalchemy.insert(model), [{"name": name} for name in names])
"""
OCTAVIA_CONF = {
    "api_settings": {"enabled_provider_drivers": "noop_driver:No-op", "default_provider_driver": "noop_driver"},
    "controller_worker": {"network_driver": "network_noop_driver"},
    "database": {"pool_timeout": ""},  # SQLite has no pool
    "certificates": {"cert_manager": "local_cert_manager"},
}


def environment(name):
    return environments.environment(environments.ROOT / "locks" / f"{name}.txt")


def _prepare(name, folder, create_tables, options, printed):
    database = f"sqlite:///{folder}/{name}.db"
    environments.run(environment(name) / "bin/python", "-c", create_tables, database)

    conf = folder / f"{name}.conf"
    merge(conf, {"DEFAULT": {"transport_url": "fake:/", "log_file": folder / "api.log"}})
    merge(conf, {"database": {"connection": database}})
    merge(conf, options)
    for file, text in printed:
        merge(folder / file, text)


@contextmanager
def _serve(name, folder, module, port):
    venv = environment(name)
    argv = [str(venv / "bin/python"), "-c", SERVE, f"--config-file={folder}/{name}.conf", str(port), module]
    env = {"PATH": os.defpath, "PYTHONPATH": str(environments.install_moorage_auth(venv, folder / "plugins"))}

    with running(Command(name, argv, folder, env), port=port, limit=180):
        yield f"http://127.0.0.1:{port}"


def magnum(folder, options, printed, port=0):
    paste = shutil.copy(environment("magnum") / "etc/magnum/api-paste.ini", folder)
    merge(folder / "magnum.conf", {"api": {"api_paste_config": paste}})
    _prepare("magnum", folder, MAGNUM_TABLES, options, printed)

    return _serve("magnum", folder, "magnum.wsgi.api:application", port or free_port())


def octavia(folder, options, printed, port=0):
    merge(folder / "octavia.conf", OCTAVIA_CONF)
    _prepare("octavia", folder, OCTAVIA_TABLES, options, printed)

    module = read(folder / "octavia-api-uwsgi.ini")["uwsgi"]["module"]
    return _serve("octavia", folder, module, port or free_port())
