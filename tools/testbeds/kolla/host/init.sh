#!/bin/bash
# The host's first process: boot the tree in $1 with systemd. It gets no route out, no disks and read-only sysctls.
set -euo pipefail
[ $$ = 1 ] || { echo "error: use tools/testbeds/kolla/up.sh" >&2; exit 1; }

mount --bind "$1" "$1"
cd "$1"
cp -rT "$(dirname "$0")" fixture
mount -t proc proc proc
mount --bind -o ro proc/sys proc/sys
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
mount -t tmpfs -o mode=755 tmpfs run

mount -t tmpfs -o mode=755 tmpfs dev
cp -a /dev/{null,zero,full,random,urandom,tty} dev/
mount --mkdir -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
mount --mkdir -t tmpfs tmpfs dev/shm
ln -s pts/ptmx dev/ptmx

mkdir -p old lib/modules run/{netns,lock/nova,libvirt,nova,openvswitch}
pivot_root . old
cd /
umount --lazy /old
mount --make-rshared /

# The addresses are the host's, the internal and the external VIP, and that of the servers around the cloud.
ip link add eth0 type veth peer name eth1
for link in lo eth0 eth1; do ip link set $link up; done
for host in 2 3 4 5; do ip address add 10.77.0.$host/24 dev eth0; done

echo control >/etc/hostname
hostname control
: >/etc/resolv.conf
cat >/etc/hosts <<END
127.0.0.1 localhost
10.77.0.2 control
10.77.0.4 cloud.test
10.77.0.5 ldap.test idp.test new-idp.test ceph.test registry.test
END

# Start only D-Bus and Podman: none of Debian's services, and nothing that tunes the kernel.
rm -rf /{etc,usr/lib}/systemd/system/*.wants
ln -sf /dev/null /etc/systemd/system/systemd-remount-fs.service
cat >/etc/systemd/system/fixture.target <<END
[Unit]
Wants=dbus.service podman.socket systemd-journald.service
# Unless this target is loaded, systemd forgets stopped units, and each restart of a container waits two minutes.
After=multi-user.target
END

cat >/etc/containers/containers.conf <<END
[containers]
cgroups = "disabled"
default_sysctls = []
default_ulimits = ["nofile=$(ulimit -Hn):$(ulimit -Hn)", "nproc=4096:4096"]
log_driver = "k8s-file"
pids_limit = 0

[engine]
cgroup_manager = "cgroupfs"
compression_format = "zstd"
compression_level = 1
events_logger = "file"
service_timeout = 0
END

exec env -i container=other /lib/systemd/systemd --unit=fixture.target
