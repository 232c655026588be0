{{- /* The objects of manifests/vm-endpoints.yaml, in the newest version that the cluster serves. */}}
{{- $api := list . "vmEndpointsPolicy=true" "set the value to auto" }}
{{- if include "allod.hasEndpointsPolicy" . }}
{{- range .Files.Get "vm-endpoints.yaml" | splitList "\n---\n" }}
{{- $object := set (fromYaml .) "apiVersion" (include "allod.mutatingPolicyAPI" $api) }}
---
{{ include "allod.labelled" (list $ (toYaml $object)) }}
{{- end }}
{{- else if include "allod.mayRemoveEndpointsPolicy" . }}
{{- $stored := lookup (include "allod.mutatingPolicyAPI" $api) "MutatingAdmissionPolicy" "" "allod-vm-endpoints" }}
{{- if eq (dig "metadata" "annotations" "meta.helm.sh/release-name" "" $stored) .Release.Name }}
{{- fail "vmEndpointsPolicy=auto would remove the policy allod-vm-endpoints, which the Services of VMs need in a migration: set the value to true to keep the policy, or to false" }}
{{- end }}
{{- end }}
