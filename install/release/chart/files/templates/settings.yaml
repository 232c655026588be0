{{- /* Without settings the chart has no ConfigMap, so an operator may create it with kubectl. */}}
{{- range $name, $data := dict "allod" (include "allod.agentSettings" .) "allod-collector" (include "allod.settings" .Values.collector.settings) }}
{{- with fromJson $data }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  namespace: {{ quote $.Release.Namespace }}
  labels: { app.kubernetes.io/name: allod }
data: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
