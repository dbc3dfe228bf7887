#!/bin/bash
# Write /etc/kolla as an operator would, deploy the cloud, and give its users a role. Moorage has no part in this.
. /fixture/inside.sh
SHARE=/opt/ansible/share/kolla-ansible

ansible_settings() {
  sed 's|ansible_connection=local|& ansible_python_interpreter=/opt/ansible/bin/python3|' \
    $SHARE/ansible/inventory/all-in-one >/root/inventory
  cat >/root/.ansible.cfg <<END
[defaults]
display_skipped_hosts = false
fact_caching = jsonfile
fact_caching_connection = /run/ansible-facts
internal_poll_interval = 0.005
pipelining = true

[inventory]
host_pattern_mismatch = ignore
END
}

cloud_settings() {
  cp /fixture/globals.yml $SHARE/etc_examples/kolla/passwords.yml .
  chmod 600 passwords.yml
  kolla-genpwd

  install -D -m 600 /srv/server.pem certificates/haproxy.pem
  install -D -m 644 /srv/ca.crt certificates/ca/root.crt
  printf '[mysqld]\ninnodb_buffer_pool_size = 128M\n' >config/galera.cnf
}

directory_settings() {
  echo 'corp_bind_password: bind-secret' >>passwords.yml
  cat >config/keystone/domains/keystone.corp.conf <<'END'
[identity]
driver = ldap

[ldap]
url = ldaps://ldap.test
tls_cacertfile = {{ openstack_cacert }}
user = cn=reader,dc=test
password = {{ corp_bind_password }}
suffix = dc=test
user_tree_dn = ou=people,dc=test
user_id_attribute = uid
user_name_attribute = uid
group_tree_dn = ou=groups,dc=test
group_name_attribute = cn
END
}

provider_settings() {
  echo 'acme_client_secret: test-secret' >>passwords.yml
  curl --fail --silent https://idp.test/.well-known/openid-configuration >oidc/metadata/idp.test.provider
  echo '{"client_id": "keystone", "client_secret": "{{ acme_client_secret }}"}' >oidc/metadata/idp.test.client
  echo '{}' >oidc/metadata/idp.test.conf
  cat >oidc/mapping.json <<'END'
[{"remote": [{"type": "OIDC-preferred_username"}, {"type": "OIDC-groups", "any_one_of": ["staff", "contractor"]}],
  "local": [{"user": {"name": "{0}"}}, {"group": {"name": "users", "domain": {"name": "acme"}}}]}]
END
}

ceph_settings() {
  ceph config generate-minimal-conf | tr -d '\t' >config/cinder/ceph.conf
  ceph auth get-or-create client.cinder >config/cinder/cinder-volume/ceph.client.cinder.keyring
}

admin() { openstack --os-cloud kolla-admin "$@"; }

mkdir -p /etc/kolla/{config/{keystone/domains,cinder/cinder-volume},oidc/metadata}
cd /etc/kolla
for part in ansible cloud directory provider ceph; do ${part}_settings; done

kolla-ansible deploy -i /root/inventory
kolla-ansible post-deploy -i /root/inventory

# Keystone reads a domain's file only if the domain exists when it starts.
admin domain create corp
systemctl restart kolla-keystone-container
wait_for https://cloud.test:5000/v3
wait_for https://cloud.test:8776/

admin project create demo
admin group create --domain acme users
admin role add --project demo --group users --group-domain acme member
admin role add --project demo --group staff --group-domain corp member
