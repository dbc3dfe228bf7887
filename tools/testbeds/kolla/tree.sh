#!/bin/bash
# Download a Debian 13 tree into $ROOT. It is both the host and the base of every image.
. "$(dirname "$0")/common.sh"
cd "$CHECKOUT"
packages=(
  systemd dbus podman crun sudo iproute2 procps curl jq openssl ca-certificates tzdata python3-{venv,dbus,ldap,rbd}
  dumb-init cron logrotate rsync openssh-server expect socat haproxy memcached mariadb-{server,backup} rabbitmq-server
  uwsgi-{core,plugin-python3} apache2 libapache2-mod-auth-{openidc,mellon} qemu-utils
  slapd ldap-utils nodejs ceph-{mgr,mon,osd} docker-registry
)

mkdir -p "$STATE"
unshare --mount --pid --fork --mount-proc mmdebstrap --variant=essential --include="${packages[*]}" \
  --dpkgopt=force-unsafe-io --dpkgopt=path-exclude=/usr/share/{man,doc,locale}/'*' \
  trixie "$ROOT" ${MOORAGE_DEBIAN_MIRROR:+"$MOORAGE_DEBIAN_MIRROR"}
rm -r "$ROOT"/var/lib/{mysql,mariadb}/* --force

install_python ansible --require-hashes -r locks/kolla-host.txt
install_python keystone --require-hashes -r locks/kolla-images.txt -r src/moorage/keystone/service/image/requirements.txt
install_python cinder --require-hashes -r locks/kolla-images.txt -r src/moorage/cinder/image/requirements.txt

used='ansible/.*|containers/.*|openstack/.*|community/(crypto|docker|general|mysql|rabbitmq)'
find "$ROOT/opt/ansible/lib/python3.13/site-packages/ansible_collections" -mindepth 2 -maxdepth 2 -type d \
  -regextype egrep ! -regex ".*/ansible_collections/($used)" -exec rm -r {} +

# The host cannot load kernel modules, and kolla-ansible has no switch for that.
echo '[]' >"$ROOT/opt/ansible/share/kolla-ansible/ansible/roles/module-load/tasks/main.yml"

install -D -m 644 -t "$ROOT/opt/provider" tests/real/providers/oidc-provider/package{,-lock}.json
npm ci --silent --ignore-scripts --prefix "$ROOT/opt/provider"
