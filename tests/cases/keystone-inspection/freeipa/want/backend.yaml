# The account with which Keystone searches the directory. Read access is enough.
apiVersion: v1
kind: Secret
metadata:
  name: corp-bind
  namespace: openstack
stringData:
  username: uid=reader,cn=users,cn=accounts,dc=ipa,dc=test
  password: " #example: 'password'"
---
apiVersion: keystone.openstack.c5c3.io/v1alpha1
kind: KeystoneIdentityBackend
metadata:
  name: corp
  namespace: openstack
spec:
  keystoneRef:
    kind: ExternalKeystone
    name: cloud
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
    # TLS needs spec.ldapCAFile in the ExternalKeystone: a file on the cloud's hosts with the directory's CA.
    # For a private CA, name a Secret that has the key ca.crt.
    # tls:
    #   caBundleSecretRef:
    #     name: corp-ca
    suffix: dc=ipa,dc=test
    users:
      treeDN: cn=users,cn=accounts,dc=ipa,dc=test
      objectClass: posixAccount
      # Keystone derives user IDs from this attribute. It survives a rename and is never reused.
      idAttribute: ipaUniqueID
      # The login name.
      nameAttribute: uid
      mailAttribute: mail
    groups:
      treeDN: cn=groups,cn=accounts,dc=ipa,dc=test
      objectClass: ipaUserGroup
      # Keystone derives group IDs from this attribute. It survives a rename and is never reused.
      idAttribute: ipaUniqueID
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
    - name: cloud
      roleAssignments:
        - role: member
          project:
            name: demo
            domainName: Default
    # Nested in cloud.
    - name: inner
      roleAssignments:
        - role: member
          project:
            name: demo
            domainName: Default
    # Nested in inner.
    - name: innermost
      roleAssignments:
        - role: member
          project:
            name: demo
            domainName: Default
