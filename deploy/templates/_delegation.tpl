{{- /* delegation.conf: the user's options, and those that must match the pod. */}}
{{- define "moorage.delegation.conf" -}}
{{- $fixed := dict
  "interface_public" (dict "tcp_address" "*:8443")
  "interface_internal" (dict "tcp_address" "*:8444")
  "interface_metrics" (dict "tcp_address" "*:8080")
  "storage" (dict "path" "/var/lib/moorage/store/delegation.db")
  "delegation" (dict "audit_directory" "/var/lib/moorage/audit") }}
{{- range $section, $options := mergeOverwrite (deepCopy .Values.delegationService.config) $fixed }}
[{{ $section }}]
{{- range $name, $value := $options }}
{{- /* toJson keeps a large number out of exponent notation. */}}
{{ $name }} = {{ if kindIs "slice" $value }}{{ join ", " $value }}{{ else if kindIs "string" $value }}{{ $value }}{{ else }}{{ toJson $value }}{{ end }}
{{- end }}
{{- end }}
{{- end }}

{{- /* The fields that the service's container and its init container share. */}}
{{- define "moorage.delegation.container" -}}
image: {{ include "moorage.image" . }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
env:
  - {name: MOORAGE_DELEGATION_CONFIG, value: /etc/moorage/delegation/delegation.conf}
resources: {{- toYaml .Values.delegationService.resources | nindent 2 }}
securityContext: {{- include "moorage.securityContext" . | nindent 2 }}
volumeMounts:
  - {name: config, mountPath: /etc/moorage/delegation, readOnly: true}
  - {name: data, mountPath: /var/lib/moorage}
  - {name: tmp, mountPath: /tmp}
  {{- with .Values.delegationService.extraVolumeMounts }}{{ toYaml . | nindent 2 }}{{ end }}
{{- end }}
