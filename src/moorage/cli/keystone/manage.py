"""The `moorage keystone manage` command."""

from moorage.cli.manage import manage_command

command = manage_command(
    "Keystone",
    inputs="image, configuration, keys and domain files",
    example="moorage keystone manage -n openstack -- mapping_purge --domain-name corp",
)
