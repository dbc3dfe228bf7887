# The account with which Keystone searches the directory. Read access is enough.
apiVersion: v1
kind: Secret
metadata:
  name: corp-bind
  namespace: openstack
stringData:
  username: "CORP\\reader"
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
    suffix: DC=corp,DC=test
    users:
      treeDN: DC=corp,DC=test
      objectClass: user
      # People only: no computers, trusts or built-in accounts.
      filter: "(&(sAMAccountType=805306368)(!(isCriticalSystemObject=TRUE)))"
      # Keystone derives user IDs from this attribute. A rename changes the ID. A reused name inherits it.
      idAttribute: sAMAccountName
      # The login name.
      nameAttribute: sAMAccountName
      mailAttribute: mail
    groups:
      treeDN: DC=corp,DC=test
      objectClass: group
      # Keystone derives group IDs from this attribute. A rename changes the ID. A reused name inherits it.
      idAttribute: sAMAccountName
      nameAttribute: sAMAccountName
      memberAttribute: member
  extraOptions:
    # Search the trees at any depth.
    query_scope: sub
    # A referral that Keystone follows can make logins fail.
    chase_referrals: "false"
    # Read long lists in pages.
    page_size: "1000"
    # Keystone sees only a group's direct members, because domainConfig API refuses group_ad_nesting.
  # Nested groups have their own entries. When the nesting changes, update this list or run `init` again.
  groups:
    - name: cloud
      roleAssignments:
        - role: reader
          project:
            name: demo
    # Nested in cloud.
    - name: inner
      roleAssignments:
        - role: reader
          project:
            name: demo
