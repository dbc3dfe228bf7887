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
# Our client at the provider: its secret, and the authority that signed the provider's certificate.
apiVersion: v1
kind: Secret
metadata:
  name: acme-client
  namespace: openstack
stringData:
  clientSecret: keystone-secret
---
apiVersion: v1
kind: Secret
metadata:
  name: acme-ca
  namespace: openstack
stringData:
  ca.crt: |
    put the PEM certificate of the provider's authority here
