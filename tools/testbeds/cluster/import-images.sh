#!/bin/bash
# Import the built images on every node of the running cluster.
. "$(dirname "$0")/common.sh"
import=(ctr --namespace k8s.io images import)
for image in "$CLUSTER_HOME"/images/*.tar; do
  "$HERE/enter.sh" "${import[@]}" "$image" &
  if [ -e "$STATE/node2/pid" ]; then
    "$HERE/enter.sh" nsenter --target "$(cat "$STATE/node2/pid")" --mount --pid "${import[@]}" "$image"
  fi
  wait $!
done >/dev/null
