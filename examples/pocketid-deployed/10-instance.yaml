apiVersion: v1
kind: Namespace
metadata:
  name: identity
  annotations:  # Argo CD and Flux never delete this namespace, and the data in it
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
---
apiVersion: pocketid.internal/v1alpha1
kind: PocketIDInstance
metadata:
  name: main
  namespace: identity
  labels:
    env: prod
spec:
  image: pocket-id:v3.6.0
  appUrl: https://id.example.org
  encryptionKey:
    generate: true
  persistence:
    size: 2Gi
