{{- /* The objects of manifests/vm-endpoints.yaml, in the newest version that the cluster serves. */}}
{{- $group := "admissionregistration.k8s.io" }}{{ $served := .Capabilities.APIVersions }}{{ $version := "" }}
{{- range list "v1beta1" "v1" }}
{{- if $served.Has (printf "%s/%s/MutatingAdmissionPolicy" $group .) }}{{ $version = . }}{{ end }}
{{- end }}
{{- $value := toString .Values.vmEndpointsPolicy }}
{{- /* Without a cluster, Helm knows no kinds at all. */}}
{{- if and (eq $value "true") (not $version) ($served.Has (printf "%s/v1/ValidatingAdmissionPolicy" $group)) }}
{{- fail "the cluster serves no MutatingAdmissionPolicies, which vmEndpointsPolicy=true needs: upgrade to Kubernetes 1.36, or set the value to auto" }}
{{- end }}
{{- $isNeeded := and $version ($served.Has "kubevirt.io/v1") (not (include "allod.lacksPodNetwork" .)) }}
{{- if or (eq $value "true") (and (ne $value "false") $isNeeded) }}
{{- range .Files.Get "vm-endpoints.yaml" | splitList "\n---\n" }}
{{- $object := set (fromYaml .) "apiVersion" (printf "%s/%s" $group ($version | default "v1")) }}
---
{{ include "allod.labelled" (list $ (toYaml $object)) }}
{{- end }}
{{- end }}
