#!/bin/bash
# Start the deployed cloud, and wait until its APIs respond.
. /fixture/inside.sh
podman ps >/dev/null  # the first command after a boot resets the containers' state
systemctl --quiet enable $(units 'kolla-*')

systemctl start $(units 'fixture-*') kolla-{mariadb,memcached,rabbitmq}-container
for port in 3306 5672; do socat -u /dev/null TCP:control:$port,retry=180; done

systemctl start $(units 'kolla-*')
wait_for https://cloud.test:5000/v3
wait_for https://cloud.test:8776/
