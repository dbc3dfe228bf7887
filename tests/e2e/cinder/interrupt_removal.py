"""Die while removing an RBD image. Usage: interrupt_removal.py CEPH_CONF USER POOL IMAGE"""

import os
import sys

import rados
import rbd

conf, user, pool, name = sys.argv[1:]
with rados.Rados(rados_id=user, conffile=conf) as cluster:
    rbd.RBD().remove(cluster.open_ioctx(pool), name, on_progress=lambda *_: os._exit(0))

sys.exit("the removal was not interrupted")
