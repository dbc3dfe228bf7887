apiVersion: v1
kind: Namespace
metadata:
  name: openstack
---
apiVersion: v1
kind: Secret
metadata:
  name: keystone-admin
  namespace: openstack
stringData:
  password: <REPLACE with a new password for admin>
---
# The provider's metadata, as its administrator gives it to you: one EntityDescriptor.
apiVersion: v1
kind: Secret
metadata:
  name: corp-metadata
  namespace: openstack
stringData:
  idp-metadata.xml: |
    put the EntityDescriptor of the provider here
