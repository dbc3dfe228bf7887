#!/bin/bash
# Start a cluster in namespaces and cgroups of its own, and import the images. NODES=2 adds a second node.
. "$(dirname "$0")/common.sh"
[ ! -e "$STATE" ] || fail "a cluster already exists. Run tools/testbeds/cluster/down.sh first"
mkdir -p "$STATE/log"

# Create a child of our cgroup in each hierarchy, so that its limits still apply.
while IFS=: read -r _ controller path; do
  name=${controller#name=}
  dir=/sys/fs/cgroup/${name:-unified}${path%/}/moorage-cluster-$$
  [ -d "${dir%/*}" ] || continue
  mkdir "$dir"
  echo "$dir" >>"$STATE/cgroups"
  if [ "$name" = cpuset ]; then for file in cpus mems; do cat "$dir/../cpuset.$file" >"$dir/cpuset.$file"; done; fi
  # By default, the whole cluster would get the CPU share of one process.
  if [ -e "$dir/cpu.shares" ]; then echo 4096 >"$dir/cpu.shares"; fi
done </proc/self/cgroup
(
  while read -r dir; do echo $BASHPID >"$dir/cgroup.procs"; done <"$STATE/cgroups"
  echo $BASHPID >"$STATE/pid"
  exec setsid env -i PATH="$PATH" MOORAGE_CACHE="$MOORAGE_CACHE" IPV6="${IPV6:-}" \
    unshare --net --mount --pid --cgroup --uts --ipc --fork --kill-child --mount-proc catatonit -- "$HERE/node.sh"
) </dev/null >"$STATE/log/node" 2>&1 &

settled() { [ -e "$STATE/ready" ] || ! kill -0 $!; }
if ! { within 400 settled && [ -e "$STATE/ready" ]; }; then
  tail "$STATE/log/node" >&2
  fail "the node did not start"
fi
[ "${NODES:-1}" = 1 ] || "$HERE/enter.sh" "$HERE/worker.sh"
"$HERE/import-images.sh"
