# Ends a sync that waits for a broken resource, so that the next commit can be applied. This is a patch:
#   kubectl patch configmap argocd-cmd-params-cm -n argocd --type merge --patch-file examples/argocd/sync-timeout.yaml
#   kubectl rollout restart statefulset argocd-application-controller -n argocd
apiVersion: v1
kind: ConfigMap
metadata:
  name: argocd-cmd-params-cm
data:
  controller.sync.timeout.seconds: "900"
