#!/bin/bash
# `make kolla`: start a cloud that kolla-ansible deployed, run tests/kolla and delete the cloud again.
# With KEEP=1, it stays. With UP=1, it stays and no test runs.
. "$(dirname "$0")/common.sh"
cd "$CHECKOUT"

[ "$(id -u)" = 0 ] || fail "make kolla must run as root"
findmnt -t cgroup2 >/dev/null || fail "make kolla needs a cgroup2 mount"

mkdir -p "$KOLLA_HOME"
exec 9>"$STATE.lock"
flock --nonblock 9 || fail "another make kolla is running"

"$HERE/down.sh"
if [ -n "${KEEP:-}${UP:-}" ]; then
  trap 'echo "The host was kept. Use it with tools/testbeds/kolla/enter.sh, and delete it with tools/testbeds/kolla/down.sh"' EXIT
else
  trap '"$HERE/down.sh"' EXIT
fi
"$HERE/up.sh"
[ -z "${UP:-}" ] || exit 0

echo "== tests ($SECONDS s)"
.venv/bin/python -m pytest --verbose --verbose --timeout=1800 --durations="${DURATIONS:-10}" "${@:-tests/kolla}"
echo "== passed ($SECONDS s)"
