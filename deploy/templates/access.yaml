{{- /* The objects of `moorage crds`, reduced to the selected systems and the watched namespace. */}}
{{- $selected := include "moorage.selected" . | fromYaml }}
{{- $clusterScoped := (.Files.Get "systems.yaml" | fromYaml).clusterScoped }}
{{- $watched := .Values.watchNamespace }}
{{- /* Roles outside the release's namespace, by name. */}}
{{- $roles := dict }}
{{- if $selected.kinds }}
{{- range splitList "\n---\n" (.Files.Get "rbac.yaml") }}
{{- $object := fromYaml . }}
{{- if eq $object.kind "ClusterRole" }}
  {{- $cluster := list }}{{ $namespaced := list }}
  {{- range $object.rules }}
    {{- if ne $object.metadata.name "moorage-operator" }}
      {{- if has (first .apiGroups) $selected.groups }}{{ $cluster = append $cluster . }}{{ end }}
    {{- else if has . $selected.rules }}
      {{- if and $watched (not (has (first .resources) $clusterScoped)) }}
        {{- $namespaced = append $namespaced . }}
      {{- else }}
        {{- $cluster = append $cluster . }}
      {{- end }}
    {{- end }}
  {{- end }}
  {{- $_ := set $object "rules" $cluster }}
  {{- /* moorage-view is included, because `view` is part of `edit`. After --reuse-values, the value can be missing. */}}
  {{- if eq (toString $.Values.aggregateClusterRoles) "false" }}
    {{- range $label, $_ := $object.metadata.labels }}
      {{- if hasPrefix "rbac.authorization.k8s.io/aggregate-to-" $label }}{{ $_ := unset $object.metadata.labels $label }}{{ end }}
    {{- end }}
  {{- end }}
  {{- if $namespaced }}{{ $_ := set $roles "moorage-watched" (dict "namespace" $watched "rules" $namespaced) }}{{ end }}
{{- end }}
{{- if ne $object.kind "Namespace" }}
---
{{ toYaml $object }}
{{- end }}
{{- end }}
{{- if and $watched .Values.clustersNamespaceAccess }}
{{- $rule := dict "apiGroups" (list "") "resources" (list "secrets") "verbs" (list "get" "list" "watch") }}
{{- $_ := set $roles "moorage-target-clusters" (dict "namespace" (.Values.clustersNamespace | default "c5c3-clusters") "rules" (list $rule)) }}
{{- end }}
{{- /* The Role needs its namespace. Without a connection to the cluster (`helm template`), both lookups are empty. */}}
{{- if and $watched (ne $watched .Release.Namespace) (lookup "v1" "Namespace" "" "kube-system") (not (lookup "v1" "Namespace" "" $watched)) }}
---
apiVersion: v1
kind: Namespace
metadata:
  name: {{ $watched | quote }}
  annotations: {helm.sh/resource-policy: keep}
{{- end }}
{{- end }}
{{- range $name, $role := $roles }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: {{ $name }}, namespace: {{ $role.namespace | quote }}}
rules: {{- toYaml $role.rules | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: {{ $name }}, namespace: {{ $role.namespace | quote }}}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}}
subjects:
  - {kind: ServiceAccount, name: moorage, namespace: {{ $.Release.Namespace }}}
{{- end }}
