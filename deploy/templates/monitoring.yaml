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
    - {port: metrics, path: /metrics}
{{- end }}
{{- if .Values.monitoring.alertRules }}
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
{{ .Files.Get "monitoring/alerts.yaml" | indent 2 }}
{{- end }}
