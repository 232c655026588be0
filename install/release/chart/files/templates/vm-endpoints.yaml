{{- /* The objects of manifests/vm-endpoints.yaml, in the newest version that the cluster serves. */}}
{{- $group := "admissionregistration.k8s.io" }}{{ $version := include "allod.mutatingPolicyVersion" . }}
{{- /* Without a cluster, Helm knows no kinds at all. */}}
{{- if and (eq (toString .Values.vmEndpointsPolicy) "true") (not $version) (.Capabilities.APIVersions.Has (printf "%s/v1/ValidatingAdmissionPolicy" $group)) }}
{{- fail "the cluster serves no MutatingAdmissionPolicies, which vmEndpointsPolicy=true needs: upgrade to Kubernetes 1.36, or set the value to auto" }}
{{- end }}
{{- if include "allod.hasEndpointsPolicy" . }}
{{- range .Files.Get "vm-endpoints.yaml" | splitList "\n---\n" }}
{{- $object := set (fromYaml .) "apiVersion" (printf "%s/%s" $group ($version | default "v1")) }}
---
{{ include "allod.labelled" (list $ (toYaml $object)) }}
{{- end }}
{{- else if include "allod.mayRemoveEndpointsPolicy" . }}
{{- $stored := lookup (printf "%s/%s" $group $version) "MutatingAdmissionPolicy" "" "allod-vm-endpoints" }}
{{- if eq (dig "metadata" "annotations" "meta.helm.sh/release-name" "" $stored) .Release.Name }}
{{- fail "vmEndpointsPolicy=auto would remove the policy allod-vm-endpoints, which the Services of VMs need in a migration: set the value to true to keep the policy, or to false" }}
{{- end }}
{{- end }}
