{{- /* Rules that span several values, which the schema cannot explain well. */}}
{{- if ne .Release.Namespace "moorage-system" }}
{{- fail "namespace: the operator lives in moorage-system, which Keystone's NetworkPolicies and the webhooks name. Use --namespace moorage-system --create-namespace" }}
{{- end }}
{{- $service := .Values.delegationService | default dict }}
{{- if not (or $service.enabled (include "moorage.selected" . | fromYaml).kinds) }}
{{- fail "systems: nothing to install. Enable a system, or set delegationService.enabled=true" }}
{{- end }}
{{- $builtInIssuer := eq (.Values.webhooks.certManagerIssuerGroup | default "cert-manager.io") "cert-manager.io" }}
{{- if and $builtInIssuer (not (has .Values.webhooks.certManagerIssuerKind (list "Issuer" "ClusterIssuer"))) }}
{{- fail "webhooks.certManagerIssuerKind: use Issuer or ClusterIssuer, or set webhooks.certManagerIssuerGroup for an external issuer" }}
{{- end }}
{{- range .Values.extraVolumes }}
{{- if has .name (list "tmp" "webhook") }}
{{- fail (printf "extraVolumes: '%s' is the name of one of the chart's own volumes. Rename it" .name) }}
{{- end }}
{{- end }}
{{- range $field, $labels := dict "podLabels" .Values.podLabels "delegationService.podLabels" $service.podLabels }}
{{- range $name, $_ := $labels }}
{{- if hasPrefix "app.kubernetes.io/" $name }}
{{- fail (printf "%s: '%s' is reserved, because the chart's selectors use app.kubernetes.io labels. Remove it" $field $name) }}
{{- end }}
{{- end }}
{{- end }}
{{- if $service.enabled }}
{{- $config := $service.config }}
{{- range $section, $options := $config }}
{{- if ne (empty $options.cert_file) (empty $options.key_file) }}
{{- fail (printf "delegationService.config.%s: set both cert_file and key_file, or neither" $section) }}
{{- end }}
{{- end }}
{{- $etcd := eq (dig "storage" "backend" "sqlite" $config) "etcd" }}
{{- if and (gt (int $service.replicas) 1) (not $etcd) }}
{{- fail "delegationService.replicas: replicas cannot share SQLite, so a revocation would reach only one. Use 1, or set config.storage.backend=etcd" }}
{{- end }}
{{- if ne $etcd (not (empty (dig "storage" "endpoints" list $config))) }}
{{- fail "delegationService.config.storage: set both backend=etcd and endpoints, or neither" }}
{{- end }}
{{- if $config.spiffe }}
{{- if ne 1 (len (compact (values (pick $config.spiffe "bundle_file" "bundle_endpoint" "workload_api_socket")))) }}
{{- fail "delegationService.config.spiffe: set exactly one of bundle_file, bundle_endpoint and workload_api_socket" }}
{{- end }}
{{- if not (or $config.spiffe.workload_api_socket (dig "interface_internal" "cert_file" "" $config)) }}
{{- fail "delegationService.config.interface_internal.cert_file: the mutual TLS listener needs a certificate. Set it with key_file, or set spiffe.workload_api_socket" }}
{{- end }}
{{- end }}
{{- end }}
