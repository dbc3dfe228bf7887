# The account with which Keystone searches the directory. Read access is enough.
apiVersion: v1
kind: Secret
metadata:
  name: corp-bind
  namespace: openstack
stringData:
  username: cn=reader,o=corp
  password: " #example: 'password'"
---
apiVersion: keystone.openstack.c5c3.io/v1alpha1
kind: KeystoneIdentityBackend
metadata:
  name: corp
  namespace: openstack
spec:
  keystoneRef:
    name: east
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
    url: ldap://directory.test
    bindCredentialsSecretRef:
      name: corp-bind
    # For a private CA, name a Secret that has the key ca.crt.
    # tls:
    #   caBundleSecretRef:
    #     name: corp-ca
    suffix: o=corp
    users:
      treeDN: o=corp
      objectClass: posixAccount
      # People only: no computers.
      filter: "(!(uid=*$))"
      # Keystone derives user IDs from this attribute. A rename changes the ID. A reused name inherits it.
      idAttribute: uid
      # The login name.
      nameAttribute: uid
      mailAttribute: mail
    groups:
      treeDN: o=corp
      objectClass: posixGroup
      # Keystone derives group IDs from this attribute. A rename changes the ID. A reused name inherits it.
      idAttribute: cn
      nameAttribute: cn
      memberAttribute: memberUid
  extraOptions:
    # Search the trees at any depth.
    query_scope: sub
    # A referral that Keystone follows can make logins fail.
    chase_referrals: "false"
    # STARTTLS.
    use_tls: "true"
    # Disabling an account also stops its application credentials.
    user_enabled_invert: "false"
    user_enabled_default: "true"
    # Groups list login names instead of DNs.
    group_members_are_ids: "true"
  groups:
    - name: cloud
      roleAssignments:
        - role: member
          project:
            name: demo
