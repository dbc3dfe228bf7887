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
{{- range $name, $initial := dict "actor_labels" true "audit_retention_days" 90 "cascade_app_cred" true "grace_period" 3600 }}
{{- $value := include "moorage.delegation.default" (list $ $name $initial) }}
{{- if and $value (not (hasKey ($config.delegation | default dict) $name)) }}
{{- $_ := set $fixed.delegation $name $value }}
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

{{- /*
The default of an option, given the context, its name and its value for a new service. An existing service keeps
its value, so that an upgrade deletes no audit events, and changes neither tokens nor when grants are disabled.
*/}}
{{- define "moorage.delegation.default" -}}
{{- $root := index . 0 }}
{{- $current := lookup "v1" "ConfigMap" $root.Release.Namespace "moorage-delegation" }}
{{- if $current }}
{{- regexFind (printf "(?m)^%s = ([0-9]+|true)$" (index . 1)) (dig "data" "delegation.conf" "" $current) | regexFind "[^ ]+$" }}
{{- else if include "moorage.delegation.new" $root }}
{{- index . 2 }}
{{- end }}
{{- end }}

{{- /* Not empty if no earlier service left data. Without a cluster to ask, as in `helm template`, that is unknown. */}}
{{- define "moorage.delegation.new" -}}
{{- if lookup "v1" "ConfigMap" .Release.Namespace "" }}
{{- if not (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "data-moorage-delegation-0") }}new{{ end }}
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
