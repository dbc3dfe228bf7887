"""Runs in the Cinder image: set a pool's quota of objects, and wait until Ceph applies it. A quota of 0 lifts it.

Usage: set_quota.py CEPH_CONF POOL QUOTA [--after-input]. That option first waits for the end of the input, or LIMIT.
"""

import json
import select
import sys
import time

import rados

LIMIT = 40
conf, pool, quota, *options = sys.argv[1:]


def command(prefix, **arguments):
    code, output, error = cluster.mon_command(json.dumps({"prefix": prefix, "format": "json", **arguments}), b"")
    assert code == 0, error
    return output


def is_full():
    [found] = (item for item in json.loads(command("osd dump"))["pools"] if item["pool_name"] == pool)
    return "full" in found["flags_names"].split(",")


if options:
    select.select([sys.stdin], [], [], LIMIT)
    print("the wait has ended", flush=True)

with rados.Rados(rados_id="owner", conffile=conf) as cluster:
    command("osd pool set-quota", pool=pool, field="max_objects", val=quota)
    while is_full() != (quota != "0"):
        time.sleep(0.2)
