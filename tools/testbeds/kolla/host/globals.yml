kolla_base_distro: debian
kolla_container_engine: podman
docker_registry: localhost
docker_namespace: kolla
openstack_tag: local
network_interface: eth0
kolla_internal_vip_address: 10.77.0.3
kolla_external_vip_address: 10.77.0.4
kolla_external_fqdn: cloud.test
kolla_enable_tls_external: true
kolla_copy_ca_into_containers: true
kolla_admin_openrc_cacert: /etc/ssl/certs/ca-certificates.crt
openstack_cacert: /etc/ssl/certs/ca-certificates.crt

enable_openstack_core: false
enable_keystone: true
enable_cinder: true
enable_cinder_backup: false
enable_fluentd: false
openstack_service_workers: 1

# Limits of the test host.
set_sysctl: false
enable_keepalived: false
enable_proxysql: false
database_address: 10.77.0.2
mariadb_innodb_log_file_size_mb: 32
haproxy_max_connections: 1000
haproxy_defaults_max_connections: 500
rabbitmq_enable_healthchecks: false

# The cloud already has a Ceph backend, a directory and a provider.
cinder_backend_ceph: true
keystone_trusted_dashboards: [https://cloud.test/auth/websso/]
keystone_identity_providers:
  - name: acme
    openstack_domain: acme
    protocol: openid
    identifier: https://idp.test
    public_name: Company login
    attribute_mapping: acme
    metadata_folder: /etc/kolla/oidc/metadata
keystone_identity_mappings:
  - {name: acme, file: /etc/kolla/oidc/mapping.json}
