# Sourced by the other scripts in this directory.
set -euo pipefail
HERE=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
CHECKOUT=${HERE%/tools/testbeds/kolla}
UV=$CHECKOUT/.tools/bin/uv
KOLLA_HOME=${MOORAGE_CACHE:-$HOME/.cache/moorage}/kolla
# Hosts with different names can run at the same time.
STATE=$KOLLA_HOME/host-${KOLLA_HOST:-default}
ROOT=$STATE/root
# No process of the host may load modules, set the clock, access hardware or reboot.
CONFINED=(setpriv --bounding-set=-sys_module,-sys_time,-sys_rawio,-sys_boot)

fail() { echo "error: $*" >&2; exit 1; }

[[ ${KOLLA_HOST:-} != */* ]] || fail "KOLLA_HOST: must be a name, not a path"

# within SECONDS COMMAND...: repeat the command until it succeeds. Only the last attempt shows its output.
within() {
  local end=$((SECONDS + $1))
  shift
  while ((SECONDS < end)); do "$@" >/dev/null 2>&1 && return; sleep 1; done
  "$@"
}

# Print the PID of the host's first process, or fail unless it is running in the host's own root.
init_pid() {
  local pid
  pid=$(cat "$STATE/pid" 2>/dev/null) && pid=$(pgrep -P "$pid") && [ "/proc/$pid/root" -ef "$ROOT" ] && echo "$pid"
}

# Boot $ROOT in namespaces and a cgroup of its own.
boot() {
  local group
  group=$(findmnt -fnt cgroup2 -o TARGET)$(sed -n 's/^0:://p' /proc/self/cgroup)/moorage-kolla-$$
  mkdir "$group"
  echo "$group" >"$STATE/cgroup"

  (
    echo $BASHPID >"$group/cgroup.procs"
    echo $BASHPID >"$STATE/pid"
    exec setsid env -i PATH=/usr/sbin:/usr/bin \
      unshare --net --mount --pid --cgroup --uts --ipc --fork --kill-child "${CONFINED[@]}" "$HERE/host/init.sh" "$ROOT"
  ) </dev/null >"$STATE/boot.log" 2>&1 8>&- 9>&- &

  within 60 "$HERE/enter.sh" systemctl -q is-active fixture.target || fail "the host did not boot: $(tail "$STATE/boot.log")"
}

# Stop the host. Its processes, mounts and addresses disappear with its first process.
power_off() {
  local pid group
  if pid=$(init_pid); then kill -KILL "$pid"; fi

  if group=$(cat "$STATE/cgroup" 2>/dev/null) && [ -d "$group" ]; then
    within 60 grep -q 'populated 0' "$group/cgroup.events"
    find "$group" -depth -type d -delete
  fi
  rm -f "$STATE"/{pid,cgroup}
}

# install_python NAME ARGUMENT...: install packages into the host's /opt/NAME from outside, because it has no network.
install_python() {
  local venv=/opt/$1 unpacked=$STATE/unpacked part
  "$UV" pip install -q --python "$CHECKOUT/.venv" --python-version 3.13 --link-mode copy --no-deps --target "$unpacked" "${@:2}"
  chroot "$ROOT" /usr/bin/python3 -m venv --without-pip --system-site-packages "$venv"

  mkdir -p "$unpacked"/{bin,etc,share}
  find "$unpacked/bin" -maxdepth 1 -type f -exec sed -i "1s|^#!.*python.*|#!$venv/bin/python3|" {} +
  for part in bin etc share; do
    cp -alf "$unpacked/$part" "$ROOT$venv/"
    rm -r "${unpacked:?}/$part"
  done

  cp -alf "$unpacked/." "$ROOT$venv/lib/python3.13/site-packages/"
  rm -r "$unpacked"
}
