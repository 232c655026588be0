{{- /* All objects of the manifests except the CRDs. Objects without values are printed as they are. */}}
{{- range $path, $_ := .Files.Glob (ternary "objects/monitored/*" "objects/plain/*" (not (not .Values.monitoring.enabled))) }}
{{- $text := include "allod.object" (list $ $path) }}
---
{{- if eq (base $path) "daemonset_allod-agent.yaml" }}
{{ include "allod.agent" (list $ $text) }}
{{- else if eq (base $path) "deployment_allod-gc.yaml" }}
{{ include "allod.collector" (list $ $text) }}
{{- else if regexMatch "^(podmonitor|prometheusrule)_" (base $path) }}
{{- $object := fromYaml $text }}
{{- include "allod.add" (list $object.metadata "labels" $.Values.monitoring.labels) }}
{{ toYaml $object }}
{{- else }}
{{ $text }}
{{- end }}
{{- end }}
