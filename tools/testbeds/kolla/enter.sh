#!/bin/bash
# Run a command on the host, in /root. Without a command, open a shell.
. "$(dirname "$0")/common.sh"
pid=$(init_pid) || fail "no host is running. Start one with: make kolla UP=1"

group=$(cat "$STATE/cgroup")/shell
mkdir -p "$group"
echo $$ >"$group/cgroup.procs"

exec nsenter --target "$pid" --mount --net --pid --uts --ipc --cgroup "${CONFINED[@]}" \
  env -i -C /root HOME=/root LANG=C.UTF-8 TERM="${TERM:-dumb}" PATH=/opt/ansible/bin:/opt/moorage/bin:/usr/sbin:/usr/bin \
  KOLLA_FIXTURE=1 OS_CLIENT_CONFIG_FILE=/etc/kolla/clouds.yaml "${@:-bash}" 8>&- 9>&-
