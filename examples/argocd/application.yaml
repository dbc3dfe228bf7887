apiVersion: argoproj.io/v1alpha1
kind: Application
metadata:
  name: openstack
  namespace: argocd  # without a finalizer, deleting the Application keeps the cloud
spec:
  project: default
  source:
    repoURL: https://git.example.com/cloud.git
    targetRevision: main
    path: openstack
  destination:
    server: https://kubernetes.default.svc
    namespace: openstack
  syncPolicy:
    automated:
      prune: true
      selfHeal: true
    retry:
      limit: 5  # a resource can still be Degraded just after its fix is applied
      refresh: true  # retry with the newest commit
    syncOptions:
      - CreateNamespace=true
      - PrunePropagationPolicy=background  # keep pods and Secrets until Moorage has cleaned up
