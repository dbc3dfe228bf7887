"""The columns of Cinder's tables that concern volume types, in SQLite. tests/e2e/cinder uses the real schema."""

import sqlite3

_COMMON = "deleted DEFAULT 0, deleted_at, created_at, updated_at"
_TABLES = {
    "volume_types": "id, name, is_public",
    "volume_type_extra_specs": "volume_type_id, key, value",
    "volume_type_projects": "id INTEGER PRIMARY KEY, volume_type_id, project_id",
    "default_volume_types": "volume_type_id, project_id",
    "driver_initiator_data": "id INTEGER PRIMARY KEY, initiator, namespace, key, value",
    "backups": "encryption_key_id",
    **dict.fromkeys(("volumes", "snapshots", "group_volume_type_mapping", "consistencygroups"), "volume_type_id"),
    "encryption": "volume_type_id",
    **dict.fromkeys(("quotas", "quota_classes", "quota_usages"), "resource"),
}


class Cursor(sqlite3.Cursor):
    """Takes the placeholders of PyMySQL."""

    def execute(self, statement, parameters=()):
        return super().execute(statement.replace("%s", "?"), parameters)

    def add(self, table, **values):
        self.execute(
            f"INSERT INTO {table} ({', '.join(values)}) VALUES ({', '.join('?' * len(values))})", [*values.values()]
        )

    def column(self, name, table):
        return [row[0] for row in self.execute(f"SELECT {name} FROM {table} WHERE deleted = 0")]


def empty_database():
    connection = sqlite3.connect(":memory:")
    connection.create_function("UTC_TIMESTAMP", 0, lambda: "now")
    for table, columns in _TABLES.items():
        connection.execute(f"CREATE TABLE {table} ({columns}, {_COMMON})")
    return connection.cursor(Cursor)
