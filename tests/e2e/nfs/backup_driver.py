"""Runs in the backup container: back up a volume's file with the configured driver, and restore it to a second file.

The test provides `source` and `restored` on the volumes' export. The virtual machine has no database, so the driver's
few queries are mocked.
"""

import os
import sys
import uuid
from pathlib import Path
from unittest import mock

from cinder import objects

objects.register_all()  # before the modules that refer to these objects

from cinder.common.config import CONF  # noqa: E402
from oslo_config import cfg  # noqa: E402
from oslo_utils import importutils  # noqa: E402

from cinder import context, coordination  # noqa: E402

os.environ["OS_DATABASE__MAX_RETRIES"] = "0"  # or Cinder tests the connection before a session that it never uses
CONF(sys.argv[1:], project="cinder")
CONF.register_opt(cfg.StrOpt("backup_driver"))
coordination.COORDINATOR.start()
admin = context.RequestContext("user", "project", is_admin=True)
driver = importutils.import_object(CONF.backup_driver, admin)
driver.check_for_setup_error()
driver.db = mock.Mock(**{"volume_get.return_value": {"size": 1}})
backup = objects.Backup(
    admin,
    id=str(uuid.uuid4()),
    volume_id=str(uuid.uuid4()),
    size=1,
    status="creating",
    **dict.fromkeys(("container", "parent_id", "display_name", "display_description", "created_at")),
)
[source] = Path("/var/lib/cinder/mnt").glob("*/source")
with (
    mock.patch.object(objects.Backup, "save"),
    mock.patch.object(objects.Backup, "refresh"),
    mock.patch("cinder.volume.volume_utils.notify_about_backup_usage"),
    source.open("rb") as original,
    source.with_name("restored").open("r+b") as restored,
):
    driver.backup(backup, original, backup_metadata=False)
    backup.status = "restoring"
    driver.restore(backup, backup.volume_id, restored, volume_is_new=True)
