{{- /* The objects of manifests/network-policy. */}}
{{- if (.Values.networkPolicy).enabled }}
{{- range $path, $_ := .Files.Glob "objects/enforcer/*" }}
{{- $text := include "allod.object" (list $ $path) }}
{{- if eq (base $path) "daemonset_allod-network-policy.yaml" }}
{{- $text = include "allod.enforcer" (list $ $text) }}
{{- end }}
---
{{ include "allod.labelled" (list $ $text) }}
{{- end }}
{{- end }}
