{{- /* (root): the newest version of MutatingAdmissionPolicies that the cluster serves, if any. */}}
{{- define "allod.mutatingPolicyVersion" }}
{{- $version := "" }}
{{- range list "v1beta1" "v1" }}
{{- if $.Capabilities.APIVersions.Has (printf "admissionregistration.k8s.io/%s/MutatingAdmissionPolicy" .) }}{{ $version = . }}{{ end }}
{{- end }}
{{- $version }}
{{- end }}

{{- /*
(root, value, alternative): the apiVersion of a MutatingAdmissionPolicy that the value asks for. It fails if the cluster
serves none. Without a cluster, Helm knows no kinds at all, and the result is v1.
*/}}
{{- define "allod.mutatingPolicyAPI" }}
{{- $root := first . }}{{ $version := include "allod.mutatingPolicyVersion" $root }}
{{- if and (not $version) ($root.Capabilities.APIVersions.Has "admissionregistration.k8s.io/v1/ValidatingAdmissionPolicy") }}
{{- fail (printf "the cluster serves no MutatingAdmissionPolicies, which %s needs: upgrade to Kubernetes 1.36, or %s" (index . 1) (last .)) }}
{{- end }}
{{- print "admissionregistration.k8s.io/" ($version | default "v1") }}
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
