#!/bin/bash
# Build the cluster's images in a container store and a mount namespace of their own.
. "$(dirname "$0")/common.sh"
cat >"$CLUSTER_HOME/storage.conf" <<END
[storage]
driver = "overlay"
graphroot = "$CLUSTER_HOME/containers"
runroot = "$CLUSTER_HOME/containers-run"
END
export CONTAINERS_STORAGE_CONF=$CLUSTER_HOME/storage.conf BUILDAH_ISOLATION=chroot REGISTRY=${REGISTRY:-localhost}
# buildah raises these limits by default, which fails without CAP_SYS_RESOURCE.
export BUILD_FLAGS="--pull-never --ulimit nofile=4096 --ulimit nproc=4096"
exec unshare --mount "$HERE/../../../.venv/bin/python" "$HERE/prepare.py"
