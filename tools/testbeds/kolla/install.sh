#!/bin/bash
# Build the checkout's wheels into the host's /root/dist, and install them. The host may be running.
. "$(dirname "$0")/common.sh"
cd "$CHECKOUT"
[ -d "$ROOT" ] || fail "there is no host. Start one with: make kolla UP=1"
dist=$ROOT/root/dist
version=$(cat .python-version)

# Debian 13's Python is too old for Moorage. This one trusts the host's CAs, as a distribution's does.
create_environment() {
  local python=/opt/python$version
  micromamba create --quiet --yes --override-channels --channel conda-forge \
    --prefix "$ROOT$python" --relocate-prefix "$python" "python=$version"
  ln -sf /etc/ssl/certs/ca-certificates.crt "$ROOT$python/ssl/cert.pem"

  chroot "$ROOT" "$python/bin/python3" -m venv --without-pip /opt/moorage
  install_into_environment --require-hashes -r locks/image.txt
}

install_into_environment() {
  "$UV" pip install -q --python .venv --link-mode copy --no-deps --prefix "$ROOT/opt/moorage" "$@"
  find "$ROOT/opt/moorage/bin" -maxdepth 1 -type f -exec sed -i '1s|^#!.*python.*|#!/opt/moorage/bin/python3|' {} +
}

rm -rf "$dist" "$ROOT"/opt/*/lib/python3.*/site-packages/moorage*
for project in . packages/moorage-{auth,agent}; do "$UV" build -q --wheel --python .venv --out-dir "$dist" "$project"; done

[ -d "$ROOT/opt/moorage" ] || create_environment
install_into_environment "$dist"/moorage{,_agent}-*.whl
install_python ansible "$dist"/moorage_auth-*.whl  # for `openstack service grant`
install -D "$HERE/login.py" "$ROOT/opt/moorage/bin/log-in"
