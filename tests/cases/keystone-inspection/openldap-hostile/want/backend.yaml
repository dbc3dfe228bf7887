# The account with which Keystone searches the directory. Read access is enough.
apiVersion: v1
kind: Secret
metadata:
  name: corp-bind
  namespace: openstack
stringData:
  username: cn=reader,dc=corp,dc=test
  password: " #example: 'password'"
---
apiVersion: keystone.openstack.c5c3.io/v1alpha1
kind: KeystoneIdentityBackend
metadata:
  name: corp
  namespace: openstack
spec:
  keystoneRef:
    name: keystone
  domain:
    name: corp
    # Manage creates the domain. Adopt uses one that already exists.
    mode: Manage
    # Retain keeps the domain when you delete this resource. Delete removes it.
    deletionPolicy: Retain
  # With All, this domain's groups lose every role that is not listed here. Assigned keeps hand-made roles.
  roleOwnership: All
  type: LDAP
  ldap:
    # To add standby servers, separate the addresses with commas.
    url: ldaps://directory.test
    bindCredentialsSecretRef:
      name: corp-bind
    # For a private CA, name a Secret that has the key ca.crt.
    # tls:
    #   caBundleSecretRef:
    #     name: corp-ca
    suffix: dc=corp,dc=test
    users:
      treeDN: ou=people,dc=corp,dc=test
      objectClass: inetOrgPerson
      # People only: no computers.
      filter: "(!(uid=*$))"
      # Keystone derives user IDs from this attribute. A rename changes the ID. A reused name inherits it.
      idAttribute: uid
      # The login name.
      nameAttribute: uid
      mailAttribute: mail
    groups:
      treeDN: ou=groups,dc=corp,dc=test
      objectClass: groupOfNames
      # Keystone derives group IDs from this attribute. It survives a rename and is never reused.
      idAttribute: entryUUID
      nameAttribute: cn
      memberAttribute: member
  extraOptions:
    # Search the trees at any depth.
    query_scope: sub
    # A referral that Keystone follows can make logins fail.
    chase_referrals: "false"
    # Read long lists in pages.
    page_size: "500"
    # Keystone sees only a group's direct members. group_ad_nesting is only for Active Directory.
  # Nested groups have their own entries. When the nesting changes, update this list or run `init` again.
  groups:
    - name: "a: b # c"
      roleAssignments:
        - role: member
          project:
            name: "no"
    # Nested in a: b # c.
    - name: "\"x\" & !!y {z} 'ü'"
      roleAssignments:
        - role: member
          project:
            name: "no"
    # Nested in "x" & !!y {z} 'ü'.
    - name: "1e3"
      roleAssignments:
        - role: member
          project:
            name: "no"
