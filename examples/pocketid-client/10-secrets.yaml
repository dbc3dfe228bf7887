apiVersion: v1
kind: Namespace
metadata:
  name: pocket-id
  annotations:  # Argo CD and Flux never delete this namespace, and the data in it
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
---
# An API key of the running Pocket-ID (settings, API keys), or its STATIC_API_KEY.
apiVersion: v1
kind: Secret
metadata:
  name: pocket-id-api-key
  namespace: pocket-id
stringData:
  token: change-me-to-an-api-key-of-your-server
