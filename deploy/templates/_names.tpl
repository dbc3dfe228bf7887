{{- define "moorage.selector" -}}
app.kubernetes.io/name: moorage
app.kubernetes.io/component: operator
{{- end }}

{{- define "moorage.labels" -}}
{{ include "moorage.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{- define "moorage.delegation.selector" -}}
app.kubernetes.io/name: moorage
app.kubernetes.io/component: delegation
{{- end }}

{{- define "moorage.delegation.labels" -}}
{{ include "moorage.delegation.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{- define "moorage.image" -}}
{{ .Values.image.repository }}{{ if .Values.image.digest }}@{{ .Values.image.digest }}{{ else }}:{{ .Values.image.tag | default .Chart.AppVersion }}{{ end }}
{{- end }}

{{- /* Newer values need a default here too, because `helm upgrade --reuse-values` ignores values.yaml. */}}
{{- define "moorage.clusterDomain" -}}
{{ .Values.clusterDomain | default "cluster.local" }}
{{- end }}
