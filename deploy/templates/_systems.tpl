{{- /* The names, kinds, API groups and RBAC rules of the systems that `systems` and `kinds` select, as YAML. */}}
{{- define "moorage.selected" -}}
{{- $names := list }}{{ $kinds := list }}{{ $groups := list }}{{ $rules := list }}{{ $everything := not .Values.kinds }}
{{- $externalOnly := not (dig "deployPocketId" true (.Values.operator | default dict)) }}
{{- range $name, $system := (.Files.Get "systems.yaml" | fromYaml).systems }}
  {{- $enabled := dig $name true ($.Values.systems | default dict) }}
  {{- $everything = and $everything $enabled }}
  {{- range $system.kinds }}
    {{- if and (has . $.Values.kinds) (not $enabled) }}
      {{- fail (printf "kinds: %s belongs to a disabled system. Remove it, or set systems.%s=true" . $name) }}
    {{- end }}
    {{- if and $enabled (or (not $.Values.kinds) (has . $.Values.kinds)) }}
      {{- $names = append $names $name }}
      {{- $kinds = append $kinds . }}
      {{- $groups = append $groups $system.group }}
      {{- $rules = concat $rules (ternary $system.rulesWithoutDeploying $system.rules (and $externalOnly (eq $name "pocketid"))) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- toYaml (dict "names" (uniq $names) "kinds" $kinds "groups" (uniq $groups) "rules" (uniq $rules) "everything" $everything) }}
{{- end }}
