apiVersion: v1
kind: Namespace
metadata:
  name: openstack
  annotations:  # Argo CD and Flux never delete this namespace, and the data in it
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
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
