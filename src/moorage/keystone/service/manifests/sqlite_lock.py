"""Let concurrent writers to the embedded database wait for each other.

Keystone's write transactions read first. SQLite cannot let such a transaction wait for another writer, so it fails at
once with "database is locked", and Keystone drops the connection. A transaction that begins with a write does wait.
Neither Keystone nor oslo.db has an option for this.
"""

from typing import Final

from moorage.core.meta import JsonObject
from moorage.keystone.types.service import PROFILE

_MODULE, _, _CALLABLE = PROFILE.wsgi_module.partition(":")
_APPLICATION: Final = f"""\
import contextlib
from {_MODULE} import {_CALLABLE} as application
from keystone.common import sql
@contextlib.contextmanager
def locked(begin=sql.session_for_write):
    with begin() as session:
        session.connection().exec_driver_sql("DELETE FROM alembic_version WHERE 1 = 0")
        yield session
sql.session_for_write = locked
"""  # noqa: S608 - built from constants


def with_write_lock(template: JsonObject) -> JsonObject:
    """Return the API pod template with a WSGI application that takes the write lock first."""
    api, *others = template["spec"]["containers"]
    command = list(api["command"])
    if "--module" not in command:  # the caller runs something other than Keystone's WSGI module
        return template
    at = command.index("--module")
    command[at : at + 2] = ["--eval", _APPLICATION]
    return {**template, "spec": {**template["spec"], "containers": [{**api, "command": command}, *others]}}
