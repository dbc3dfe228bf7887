{{- if .Values.monitoring.podMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: moorage
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "moorage.labels" . | nindent 4 }}
    {{- with .Values.monitoring.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: moorage}
    matchExpressions:
      - {key: app.kubernetes.io/component, operator: In, values: [operator, delegation]}
  podMetricsEndpoints:
    # Without honorLabels, the pod's namespace replaces the `namespace` label of each resource's metrics.
    - {port: metrics, path: /metrics, honorLabels: true}
{{- end }}
{{- if .Values.monitoring.alertRules }}
{{- $selected := include "moorage.selected" . | fromYaml }}
{{- $installed := dict
  "moorage-operator" $selected.kinds
  "moorage-keystone" (has "keystone" $selected.names)
  "moorage-identity-backends" (has "keystone" $selected.names)
  "moorage-cinder" (has "cinder" $selected.names)
  "moorage-pocketid" (has "pocketid" $selected.names)
  "moorage-delegation" .Values.delegationService.enabled }}
{{- $groups := list }}
{{- range (.Files.Get "monitoring/alerts.yaml" | fromYaml).groups }}
{{- if get $installed .name }}{{ $groups = append $groups . }}{{ end }}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: moorage
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "moorage.labels" . | nindent 4 }}
    {{- with .Values.monitoring.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  groups: {{- toYaml $groups | nindent 4 }}
{{- end }}
