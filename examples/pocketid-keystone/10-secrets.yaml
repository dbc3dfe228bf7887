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
# An administrator's API key of the running Pocket-ID.
apiVersion: v1
kind: Secret
metadata:
  name: pocket-id-api-key
  namespace: openstack
stringData:
  token: change-me-to-an-api-key-of-your-server
