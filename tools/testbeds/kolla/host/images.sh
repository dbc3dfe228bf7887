#!/bin/bash
# Import the host's tree as a base image. Each image adds the scripts that kolla's own Dockerfiles copy.
. /fixture/inside.sh
DOCKERFILES=/opt/ansible/share/kolla/docker

base_image() {
  groupadd --gid 42400 kolla
  for user in ansible:42401 cinder:42407 keystone:42425 memcached:42457 fluentd:42474; do
    useradd --create-home --home-dir "/var/lib/${user%:*}" --shell /bin/bash --uid "${user#*:}" "${user%:*}"
  done
  gpasswd --members ansible,cinder,keystone,memcached,mysql,haproxy,rabbitmq kolla

  # The containers' users cannot write bytecode, so every process would compile its imports again.
  python3 -m compileall -qq -j 0 -x '/(tests|ansible_collections|ansible_test|volume/drivers/\w+)/' /opt/*/lib

  tar -C / --one-file-system --exclude=./{var/lib/containers,opt/provider,var/tmp/'*'} \
    --exclude=./usr/bin/{ceph-'*',podman,docker-registry} -cf /var/tmp/tree.tar .
  podman import --quiet /var/tmp/tree.tar tree
  rm /var/tmp/tree.tar
}

# copy_scripts FOLDER: follow a Dockerfile's COPY and USER lines, for the image in $root.
copy_scripts() {
  local instruction source target
  while read -r instruction source target; do
    [[ $target != */ ]] || target+=$source
    case $instruction:$target in
      USER:) user=$source ;;
      COPY:/etc/sudoers*) install -m 440 "$DOCKERFILES/$1/$source" "$root$target" ;;
      COPY:/usr/*bin/* | COPY:/etc/ansible/*) install -D "$DOCKERFILES/$1/$source" "$root$target" ;;
    esac
  done <"$DOCKERFILES/$1/Dockerfile.j2"
}

# adapt ENVIRONMENT: stand in for the Dockerfiles' RUN lines. This runs in the image's root.
adapt() {
  mkdir -p /var/lib/kolla/haproxy /run/sshd /etc/iscsi
  install -d -g kolla -m 2775 /var/log/kolla
  install -d -o mysql /run/mysqld
  ln -s "/opt/$1" /var/lib/kolla/venv
  [ ! -d "/opt/$1/etc/$1" ] || cp -r "/opt/$1/etc/$1" /etc/

  echo >/etc/apache2/ports.conf
  echo LANG=C.UTF-8 >/etc/default/locale
  sed -i /pam_limits/d /etc/pam.d/*

  # Every start rebuilds this store, which is slow with the public CAs.
  rm /etc/ssl/certs/*
  : >/etc/ca-certificates.conf

  # kolla downloads this script from MariaDB's repository.
  echo 'mariadb --defaults-file=$2 -e "select 1"' >/usr/bin/healthcheck.sh
  chmod +x /usr/bin/healthcheck.sh
}

# image NAME ENVIRONMENT FOLDER...
image() {
  local container root folder changes=() user=root init='"dumb-init", "--single-child", "--"'
  [ "$1" != mariadb-server ] || init='"dumb-init", "--"'
  # kolla's uWSGI is from PyPI, and has this plugin built in.
  [ "$1" != cinder-api ] || changes=(-c 'ENV UWSGI_PLUGINS=http')

  container=$(podman create --network host tree true)
  root=$(podman mount "$container")

  touch "$root"/usr/local/bin/kolla_{,cinder_}extend_start
  install $DOCKERFILES/base/healthcheck_* "$root/usr/local/bin/"
  for folder in base "${@:3}"; do copy_scripts "$folder"; done
  chroot "$root" bash -ec "$(declare -f adapt); adapt $2"

  podman commit --quiet -c "ENTRYPOINT [$init]" -c 'CMD ["kolla_start"]' -c "USER $user" -c 'LABEL kolla_version=22' \
    -c 'ENV KOLLA_BASE_DISTRO=debian' -c 'ENV LANG=C.UTF-8' -c "ENV UWSGI_VIRTUALENV=/opt/$2" "${changes[@]}" \
    -c "ENV PATH=/opt/$2/bin:/usr/local/bin:/usr/sbin:/usr/bin" "$container" "localhost/kolla/$1:local"
  podman rm --force "$container"
}

podman image exists tree || base_image
image kolla-toolbox ansible kolla-toolbox
image haproxy none haproxy/haproxy
for name in cron httpd mariadb-server memcached rabbitmq; do image $name none $name; done
for name in keystone keystone-{fernet,ssh}; do image $name keystone keystone/$name; done
for name in cinder-{api,scheduler,volume}; do image $name cinder cinder/{cinder-base,$name}; done
