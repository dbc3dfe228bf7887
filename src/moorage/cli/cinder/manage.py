"""The `moorage cinder manage` command."""

from moorage.cli.manage import manage_command

command = manage_command(
    "Cinder",
    inputs="image and configuration",
    example="moorage cinder manage -n openstack -- service list",
)
