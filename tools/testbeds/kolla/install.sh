#!/bin/bash
# Build the checkout's wheels into the host's /root/dist, and install them. The host may be running.
. "$(dirname "$0")/common.sh"
cd "$CHECKOUT"
[ -d "$ROOT" ] || fail "there is no host. Start one with: make kolla UP=1"
dist=$ROOT/root/dist

rm -rf "$dist" "$ROOT"/opt/*/lib/python3.13/site-packages/moorage*
for project in . packages/moorage-{auth,agent}; do "$UV" build -q --wheel --python .venv --out-dir "$dist" "$project"; done

[ -d "$ROOT/opt/moorage" ] || install_python moorage --require-hashes -r locks/image.txt
install_python moorage "$dist"/moorage{,_agent}-*.whl
install_python ansible "$dist"/moorage_auth-*.whl  # for `openstack service grant`
install -D "$HERE/login.py" "$ROOT/opt/moorage/bin/log-in"
