{{- /* All objects of the manifests except the CRDs. Objects without values are printed as they are. */}}
{{- $role := include "allod.role" . }}
{{- $enforces := include "allod.enforces" (list . $role) }}
{{- range $path, $_ := .Files.Glob (ternary "objects/monitored/*" "objects/plain/*" (not (not .Values.monitoring.enabled))) }}
{{- if or $enforces (not (hasSuffix "_allod-network-policy.yaml" $path)) }}
{{- $text := include "allod.object" (list $ $path) }}
{{- if eq (base $path) "daemonset_allod-agent.yaml" }}
{{- $text = include "allod.agent" (list $ $text) }}
{{- if ne $role "auto" }}{{ $text = include "allod.withFixedRole" (list $role $text) }}{{ end }}
{{- else if eq (base $path) "deployment_allod-gc.yaml" }}
{{- $text = include "allod.collector" (list $ $text) }}
{{- else if eq (base $path) "daemonset_allod-network-policy.yaml" }}
{{- $text = include "allod.enforcer" (list $ $text) }}
{{- else if eq (base $path) "podmonitor_allod.yaml" }}
{{- $text = include "allod.monitor" (list $ $text) }}
{{- else if eq (base $path) "prometheusrule_allod.yaml" }}
{{- $text = include "allod.alerts" (list $ $text) }}
{{- end }}
{{- if eq $role "false" }}{{ $text = include "allod.withoutPodNetwork" (list (base $path) $text) }}{{ end }}
---
{{ include "allod.labelled" (list $ $text) }}
{{- end }}
{{- end }}
