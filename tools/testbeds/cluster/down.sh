#!/bin/bash
# Stop the cluster. Its processes, mounts and network end with its first process. The images are kept.
. "$(dirname "$0")/common.sh"
[ -d "$STATE" ] || exit 0
if pid=$(init_pid); then
  kill -KILL "$pid"
  within 180 test ! -e "/proc/$pid"
fi
if [ -e "$STATE/cgroups" ]; then
  while read -r dir; do
    [ ! -d "$dir" ] || within 30 find "$dir" -depth -type d -delete
  done <"$STATE/cgroups"
fi
rm -rf --one-file-system "$STATE"
