"""The LDAP example, with its database on a MariaDB server outside the cluster."""

from tests.real.database import NAME, USER


def documents(cluster, database, directory, **spec):
    """`spec` replaces fields of the Keystone."""
    found = cluster.example("keystone-ldap/*.yaml", ("ldap://127.0.0.1:10389", directory.url))
    connection = {"host": cluster.host, "port": database.port, "database": NAME, "secretRef": {"name": "keystone-db"}}
    [keystone] = [item for item in found if item["kind"] == "Keystone"]
    keystone["spec"] |= {"database": connection, **spec}

    login = {"username": USER, "password": database.password}
    return [{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "keystone-db"}, "stringData": login}, *found]
