#!/bin/bash
# Stop every server, clients first, so that copies of the tree start without a recovery.
. /fixture/inside.sh
systemctl stop $(units 'kolla-cinder*' 'kolla-keystone*')
systemctl stop $(units 'kolla-*' fixture-ceph-osd)
systemctl stop $(units 'fixture-*')
