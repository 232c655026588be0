{{- /* Without settings the chart has no ConfigMap, so an operator may create it with kubectl. */}}
{{- $settings := dict "allod" (include "allod.agentSettings" .) "allod-collector" (include "allod.collectorSettings" .) }}
{{- if include "allod.enforces" (list . (include "allod.role" .)) }}{{ $_ := set $settings "allod-enforcer" (include "allod.enforcerSettings" .) }}{{ end }}
{{- range $name, $data := $settings }}
{{- with fromJson $data }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ include "allod.labels" $ }}
data: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
