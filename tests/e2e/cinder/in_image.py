"""Runs in the Cinder image: load real drivers without a database."""

import json
import uuid
from importlib.metadata import version

from cinder.cmd import volume as command
from oslo_utils import importutils

from cinder import context, objects

ADMIN = context.RequestContext("user", "project", is_admin=True)


def load_driver(path, **options):
    from cinder.volume.configuration import Configuration
    from cinder.volume.driver import volume_opts

    settings = Configuration(volume_opts, config_group="backend")
    vars(settings).update(options)
    return importutils.import_object(f"cinder.volume.drivers.{path}", configuration=settings, host="cinder@backend")


def record(size):
    unset = dict.fromkeys(("_name_id", "encryption_key_id", "volume_type", "volume_type_id", "display_name"))
    state = {"attach_status": "detached", "use_quota": True, "admin_metadata": {"format": "raw"}}
    return objects.Volume(ADMIN, id=str(uuid.uuid4()), size=size, provider_location="localhost:/a", **state, **unset)


def rbd_driver(pool="volumes"):
    driver = load_driver("rbd.RBDDriver", rbd_pool=pool, rbd_user="cinder", rbd_ceph_conf="/etc/ceph/ceph.conf")
    driver.do_setup(ADMIN)
    return driver


def report(outcomes):
    """Apply the patches that are not turned off, and print the names and values that `outcomes` yields."""
    from moorage.cinder.scripts.patches import catalog

    objects.register_all()
    command.CONF([], project="cinder")
    for service in catalog.SERVICES:
        catalog.apply(service)

    print(json.dumps({"release": version("cinder"), **dict(outcomes())}))
