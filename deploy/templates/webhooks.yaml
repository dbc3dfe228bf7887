{{- $selected := include "moorage.selected" . | fromYaml }}
{{- if and .Values.webhooks.enabled $selected.kinds }}
{{- range splitList "\n---\n" (.Files.Get "webhooks.yaml") }}
---
{{- $configuration := fromYaml . }}
{{- $hooks := list }}
{{- range $hook := $configuration.webhooks }}
{{- if has (first (first $hook.rules).apiGroups) $selected.groups }}
{{- with $.Values.watchNamespace }}
{{- $_ := set $hook "namespaceSelector" (dict "matchLabels" (dict "kubernetes.io/metadata.name" .)) }}
{{- end }}
{{- $hooks = append $hooks $hook }}
{{- end }}
{{- end }}
{{- $_ := set $configuration "webhooks" $hooks }}
{{- if $.Values.webhooks.certManagerIssuer }}
{{- $_ := set $configuration.metadata "annotations" (dict "cert-manager.io/inject-ca-from" "moorage-system/moorage-webhook") }}
{{- end }}
{{ toYaml $configuration }}
{{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: moorage-webhook
  namespace: {{ .Release.Namespace }}
  labels: {{- include "moorage.labels" . | nindent 4 }}
spec:
  selector: {{- include "moorage.selector" . | nindent 4 }}
  ports:
    - {name: webhooks, port: 443, targetPort: webhooks}
{{- if .Values.webhooks.certManagerIssuer }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: moorage-webhook
  namespace: {{ .Release.Namespace }}
  labels: {{- include "moorage.labels" . | nindent 4 }}
spec:
  secretName: moorage-webhook
  dnsNames: [moorage-webhook.{{ .Release.Namespace }}.svc, moorage-webhook.{{ .Release.Namespace }}.svc.{{ include "moorage.clusterDomain" . }}]
  issuerRef: {name: {{ .Values.webhooks.certManagerIssuer }}, kind: {{ .Values.webhooks.certManagerIssuerKind }}{{ with .Values.webhooks.certManagerIssuerGroup }}, group: {{ . }}{{ end }}}
{{- end }}
{{- end }}
