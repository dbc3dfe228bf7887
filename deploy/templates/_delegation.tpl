{{- /* delegation.conf: the user's options, and those that must match the pod. */}}
{{- define "moorage.delegation.conf" -}}
{{- $fixed := dict
  "interface_public" (dict "tcp_address" "*:8443")
  "interface_internal" (dict "tcp_address" "*:8444")
  "interface_metrics" (dict "tcp_address" "*:8080")
  "storage" (dict "path" (print "/var/lib/moorage/store/" (.Values.delegationService.storeFile | default "delegation.db")))
  "delegation" (dict "audit_directory" "/var/lib/moorage/audit") }}
{{- if gt (int .Values.delegationService.replicas) 1 }}
{{- $_ := set $fixed.interface_metrics "peers" (printf "moorage-delegation-peers.%s.svc:8080" .Release.Namespace) }}
{{- end }}
{{- $config := deepCopy .Values.delegationService.config }}
{{- /*
An earlier chart wrote these lines for the user. The service applies its defaults only to new grants and new audit
directories, so dropping the lines would end a protection of the existing ones.
*/}}
{{- $running := dig "data" "delegation.conf" "" (lookup "v1" "ConfigMap" .Release.Namespace "moorage-delegation") }}
{{- range $line := regexFindAll "(?m)^(cascade_app_cred = true|audit_retention_days = [0-9]+)$" $running -1 }}
{{- $option := splitList " = " $line }}
{{- if not (hasKey ($config.delegation | default dict) (first $option)) }}
{{- $_ := set $fixed.delegation (first $option) (last $option) }}
{{- end }}
{{- end }}
{{- range $section, $options := mergeOverwrite $config $fixed }}
[{{ $section }}]
{{- range $name, $value := $options }}
{{- /* toJson keeps a large number out of exponent notation. */}}
{{ $name }} = {{ if kindIs "slice" $value }}{{ join ", " $value }}{{ else if kindIs "string" $value }}{{ $value }}{{ else }}{{ toJson $value }}{{ end }}
{{- end }}
{{- end }}
{{- end }}

{{- /* The fields that all containers of the service and of a restore share. `volumeMounts` comes last. */}}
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

{{- /* The volumes of those containers, except `data`. */}}
{{- define "moorage.delegation.volumes" -}}
- name: config
  projected:
    defaultMode: 0440
    sources:
      - configMap: {name: moorage-delegation}
      - secret: {name: {{ .Values.delegationService.secretName | quote }}}
- {name: tmp, emptyDir: {sizeLimit: 64Mi}}
{{- with .Values.delegationService.extraVolumes }}{{ toYaml . | nindent 0 }}{{ end }}
{{- end }}
