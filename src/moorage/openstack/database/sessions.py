"""Configure a service's MySQL sessions, so that it works on a server with default settings and after a switchover."""

from typing import Final
from urllib.parse import parse_qs

from moorage.openstack.config.options import Sections, allowed, normalized
from moorage.openstack.profile import ServiceProfile
from moorage.openstack.types import Database

RECYCLE_SECONDS: Final = 30
"""The age at which a pooled connection is replaced.

A switchover makes the old primary read-only, but closes no connection, and oslo.db keeps using such connections.
"""
_COLLATION_IN_USE: Final = (
    "SELECT CONCAT(character_set_name, ''='', collation_name) FROM information_schema.columns"
    " WHERE table_schema = DATABASE() AND table_name = ''{table}'' AND column_name = ''id''"
)
_SETTINGS: Final = (
    # From MariaDB 11.6 on, simultaneous updates of a row fail with error 1020, which OpenStack does not retry.
    "innodb_snapshot_isolation = OFF",
    # After a Galera failover, a read must see every acknowledged write, such as the revocation of a token.
    "wsrep_sync_wait = @@wsrep_sync_wait | 1",
    # MariaDB 11.5 changed the default collation. A migration's new table needs that of the tables that it refers to.
    f"character_set_collations = COALESCE(({_COLLATION_IN_USE}), @@character_set_collations)",
)
_UNKNOWN_VARIABLE: Final = 1193


def is_mysql(database: Database) -> bool:
    """Whether the database is on a MySQL or MariaDB server."""
    return database.embedded is None and database.engine == "MySQL"


def init_command(profile: ServiceProfile) -> str:
    """Build the statement that starts each session. It needs no privilege.

    MariaDB skips the variables that its release or build lacks, and MySQL reads the whole statement as a comment.
    """
    settings = (setting.format(table=profile.oldest_table) for setting in _SETTINGS)
    statements = " ".join(f"EXECUTE IMMEDIATE 'SET SESSION {setting}';" for setting in settings)
    ignore_unknown = f"DECLARE CONTINUE HANDLER FOR {_UNKNOWN_VARIABLE} BEGIN END;"
    return f"/*M!100203 BEGIN NOT ATOMIC {ignore_unknown} {statements} END */"


def connection_parameters(profile: ServiceProfile, extra_config: Sections) -> str:
    """Return the value of oslo.db's option of this name. It adds to the user's, unless that has an `init_command`."""
    declared = allowed(normalized(extra_config).get("database", {})).get("connection_parameters", "")
    if "init_command" in parse_qs(declared, keep_blank_values=True):
        return declared

    ours = f"init_command={init_command(profile)}"
    return f"{declared}&{ours}" if declared else ours
