# Also store the CA of the database's and the broker's certificates:
#   moorage secret create servers-ca -n openstack --from-file ca.crt=ca.crt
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
apiVersion: v1
kind: Secret
metadata:
  name: keystone-db
  namespace: openstack
stringData:
  username: keystone
  password: <REPLACE with a new password for the database user keystone>
---
apiVersion: v1
kind: Secret
metadata:
  name: cinder-db
  namespace: openstack
stringData:
  username: cinder
  password: <REPLACE with a new password for the database user cinder>
---
apiVersion: v1
kind: Secret
metadata:
  name: cinder-broker
  namespace: openstack
stringData:
  username: cinder
  password: <REPLACE with a new password for the broker>
---
apiVersion: v1
kind: Secret
metadata:
  name: cinder-service-user
  namespace: openstack
stringData:
  password: <REPLACE with a new password for the service user>
