"""Runs in the volume container: create and extend a volume with Cinder's NFS driver, and print its file's name.

The virtual machine has no database, so the driver's few queries are mocked.
"""

import os
import sys
import uuid
from unittest import mock

from cinder import objects

objects.register_all()  # before the modules that refer to these objects

from cinder.common.config import CONF  # noqa: E402
from cinder.volume import configuration, driver  # noqa: E402
from oslo_privsep import priv_context  # noqa: E402
from oslo_utils import importutils  # noqa: E402

from cinder import context, coordination, utils  # noqa: E402

os.environ["OS_DATABASE__MAX_RETRIES"] = "0"  # or Cinder tests the connection before a session that it never uses
CONF(sys.argv[1:], project="cinder")
priv_context.init(root_helper=utils.get_root_helper().split())
coordination.COORDINATOR.start()
[backend] = CONF.enabled_backends
settings = configuration.Configuration(driver.volume_opts, config_group=backend)
nfs = importutils.import_object("cinder.volume.drivers.nfs.NfsDriver", configuration=settings, host=f"cinder@{backend}")
admin = context.RequestContext("user", "project", is_admin=True)
volume = objects.Volume(
    admin,
    id=str(uuid.uuid4()),
    _name_id=None,
    size=1,
    status="available",
    attach_status="detached",
    volume_attachment=objects.VolumeAttachmentList(objects=[]),
    admin_metadata={},
    metadata={},
    **dict.fromkeys(("encryption_key_id", "volume_type", "volume_type_id", "display_name", "provider_location")),
)
with (
    mock.patch.object(objects.Volume, "save"),
    mock.patch.object(objects.Volume, "get_by_id", return_value=volume),
    mock.patch.object(objects.VolumeList, "get_all_by_host", return_value=[]),
):
    nfs.do_setup(admin)
    nfs.get_volume_stats(refresh=True)
    volume.provider_location = nfs.create_volume(volume)["provider_location"]
    nfs.extend_volume(volume, 2)
    volume.size = 2
    print(nfs.initialize_connection(volume, {})["data"]["name"])
