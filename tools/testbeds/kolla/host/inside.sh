# Sourced by the scripts that change the host. It has a copy of this directory in /fixture.
set -euo pipefail
: "${KOLLA_FIXTURE:?run this only through tools/testbeds/kolla/enter.sh}"

wait_for() { curl --fail --silent --output /dev/null --retry 180 --retry-delay 1 --retry-all-errors "$1"; }

# serve NAME COMMAND...: run a server now and after every boot.
serve() {
  printf '[Service]\nExecStart=%s\n' "${*:2}" >"/etc/systemd/system/fixture-$1.service"
  systemctl start "fixture-$1"
}

# units PATTERN...: print the names of the installed services that match.
units() { for pattern; do find /etc/systemd/system -maxdepth 1 -name "$pattern.service" -printf '%f\n'; done; }
