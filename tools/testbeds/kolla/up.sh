#!/bin/bash
# Start a host on a copy of the deployed tree, which is built first unless it is in the cache.
. "$(dirname "$0")/common.sh"
cd "$CHECKOUT"
[ ! -e "$STATE" ] || fail "a host already exists. Run tools/testbeds/kolla/down.sh first"

inputs=(
  tools/testbeds/kolla/{common.sh,tree.sh,host/*} locks/kolla-{host,images}.txt
  src/moorage/{cinder,keystone/service}/image/requirements.txt tests/real/providers/oidc-provider/package-lock.json
)
tree=$KOLLA_HOME/tree-$(sha256sum "${inputs[@]}" | LC_ALL=C sort | sha256sum | head -c 16)
log=$KOLLA_HOME/build.log

# logged TITLE COMMAND...
logged() {
  echo "== $1 ($SECONDS s)"
  "${@:2}" </dev/null >>"$log" 2>&1 || { tail -n 30 "$log" >&2; fail "the step \"$1\" failed. See $log"; }
}

build() {
  : >"$log"
  logged downloads "$HERE/tree.sh"
  boot
  for step in images servers deploy stop; do logged $step "$HERE/enter.sh" /fixture/$step.sh; done
  power_off

  rm -rf "$KOLLA_HOME"/tree-*
  mv "$ROOT" "$tree"
}

mkdir -p "$STATE"
exec 8>"$KOLLA_HOME/cache.lock"
flock 8
[ -d "$tree" ] || build

echo "== copy ($SECONDS s)"
cp -a --reflink=auto "$tree" "$ROOT"
exec 8>&-

echo "== start ($SECONDS s)"
"$HERE/install.sh"
boot
"$HERE/enter.sh" /fixture/start.sh
