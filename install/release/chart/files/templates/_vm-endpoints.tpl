{{- /* (root): the newest version of MutatingAdmissionPolicies that the cluster serves, if any. */}}
{{- define "allod.mutatingPolicyVersion" }}
{{- $version := "" }}
{{- range list "v1beta1" "v1" }}
{{- if $.Capabilities.APIVersions.Has (printf "admissionregistration.k8s.io/%s/MutatingAdmissionPolicy" .) }}{{ $version = . }}{{ end }}
{{- end }}
{{- $version }}
{{- end }}

{{- /*
(root): "true" if the release has the policy allod-vm-endpoints. The value auto takes no beta version, because Helm can
neither upgrade nor uninstall a release with a version that the cluster has stopped serving.
*/}}
{{- define "allod.hasEndpointsPolicy" }}
{{- $value := toString .Values.vmEndpointsPolicy }}
{{- $isUseful := and (eq (include "allod.mutatingPolicyVersion" .) "v1") (not (include "allod.lacksPodNetwork" .)) }}
{{- if or (eq $value "true") (and (ne $value "false") $isUseful) }}true{{ end }}
{{- end }}

{{- /* (root): "true" if the cluster could have that policy, and only the value auto leaves it out. */}}
{{- define "allod.mayRemoveEndpointsPolicy" }}
{{- $isAuto := ne (toString .Values.vmEndpointsPolicy) "false" }}
{{- if and $isAuto (include "allod.mutatingPolicyVersion" .) (not (include "allod.hasEndpointsPolicy" .)) }}true{{ end }}
{{- end }}
