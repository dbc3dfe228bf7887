#!/bin/bash
# Set up the servers around the cloud, in /srv: a directory, two OpenID providers, an image registry and Ceph.
. /fixture/inside.sh
cd /srv

certificates() {
  local request=(openssl req -quiet -x509 -newkey rsa:2048 -nodes -days 3650)
  "${request[@]}" -subj /CN=ca -keyout ca.key -out ca.crt -addext keyUsage=keyCertSign
  "${request[@]}" -subj /CN=server -keyout server.key -out server.crt -CA ca.crt -CAkey ca.key \
    -addext basicConstraints=CA:FALSE \
    -addext subjectAltName=DNS:cloud.test,DNS:ldap.test,DNS:idp.test,DNS:new-idp.test,DNS:registry.test
  cat server.{crt,key} >server.pem

  cp ca.crt /usr/local/share/ca-certificates/test.crt
  update-ca-certificates
}

# subtree BASE GROUP:USER...: print the entries of users with the password "pw". An empty group means none.
subtree() {
  local pair group user
  printf "dn: ou=%s,$1\nobjectClass: organizationalUnit\n\n" people groups
  for pair in "${@:2}"; do
    group=${pair%:*} user=uid=${pair#*:},ou=people,$1
    printf 'dn: %s\nobjectClass: inetOrgPerson\ncn: x\nsn: x\nuserPassword: pw\n\n' "$user"
    [ -z "$group" ] || printf 'dn: %s\nobjectClass: groupOfNames\nmember: %s\n\n' "cn=$group,ou=groups,$1" "$user"
  done
}

directory() {
  mkdir ldap
  printf '%s\n' 'include /etc/ldap/schema/'{core,cosine,inetorgperson}.schema 'moduleload back_mdb' \
    TLSCertificate{,Key}'File /srv/server.pem' 'database mdb' 'suffix dc=test' 'directory /srv/ldap' >slapd.conf

  {
    printf 'dn: dc=test\nobjectClass: domain\n\n'
    printf 'dn: cn=reader,dc=test\nobjectClass: person\nsn: x\nuserPassword: bind-secret\n\n'
    subtree dc=test staff:staff-1 :guest-1
    printf 'dn: ou=partners,dc=test\nobjectClass: organizationalUnit\n\n'
    subtree ou=partners,dc=test engineers:engineer-1 vendors:vendor-1 :visitor-1
  } | slapadd -f slapd.conf
  serve directory slapd -d 0 -f /srv/slapd.conf -h '"ldaps://10.77.0.5 ldap://10.77.0.5"'
}

providers() {
  cp /fixture/providers.mjs /opt/provider/
  serve providers node /opt/provider/providers.mjs
  wait_for https://idp.test/.well-known/openid-configuration
}

registry() {
  cat >registry.yml <<END
version: 0.1
storage: {filesystem: {rootdirectory: /srv/registry}}
http: {addr: "10.77.0.5:4000", tls: {certificate: /srv/server.crt, key: /srv/server.key}}
END
  serve registry docker-registry serve /srv/registry.yml
}

storage() {
  local keyring=/etc/ceph/keyring osd name
  mkdir -p ceph/{mon,mgr,osd}
  cp /fixture/ceph.conf /etc/ceph/
  ceph-authtool --create-keyring $keyring
  for name in mon. mgr.x osd.0 client.admin; do
    ceph-authtool $keyring --name $name --gen-key --cap mon 'allow *' --cap mgr 'allow *' --cap osd 'allow *'
  done

  monmaptool --create --fsid "$(ceph-conf fsid)" --addv a "$(ceph-conf mon_host)" ceph/monmap
  ceph-mon -i a --mkfs --monmap ceph/monmap --keyring $keyring
  serve ceph-mon ceph-mon -i a --foreground
  serve ceph-mgr ceph-mgr -i x --foreground

  osd=$(</proc/sys/kernel/random/uuid)
  ceph osd new "$osd" 0
  ceph-osd -i 0 --mkfs --osd-uuid "$osd" --no-mon-config
  serve ceph-osd ceph-osd -i 0 --foreground --osd-class-dir "/usr/lib/$(uname -m)-linux-gnu/rados-classes"

  for name in volumes ssd; do
    ceph osd pool create $name 1 1
    timeout 120 rbd pool init $name
  done
  ceph auth add client.cinder mon 'profile rbd' osd 'profile rbd' mgr 'profile rbd'
}

for step in certificates directory providers registry storage; do $step; done
