{{- /* (root): "true" with podNetwork: false. It fails if other values or the cluster need the pod network. */}}
{{- define "allod.lacksPodNetwork" }}
{{- $values := .Values }}
{{- if eq (toString $values.podNetwork) "false" }}
{{- $conflist := without (list ($values.agent.settings).ALLOD_CONFLIST | compact) "none" }}
{{- range $name, $value := dict "podCIDR" $values.podCIDR "podCIDRv6" $values.podCIDRv6 "encryption" (without (list $values.encryption | compact) "Disabled")
  "networkPolicy.enabled" ($values.networkPolicy).enabled "agent.networkConfig" $values.agent.networkConfig "agent.settings.ALLOD_CONFLIST" $conflist }}
{{- if $value }}{{ fail (printf "%s needs Allod's pod network, but podNetwork is false: remove one of the two values" $name) }}{{ end }}
{{- end }}
{{- if .Capabilities.APIVersions.Has "ipam.allod.io/v1alpha1/TunnelEndpoint" }}
{{- if (lookup "ipam.allod.io/v1alpha1" "TunnelEndpoint" "" "").items }}
{{- fail "Allod connects the nodes of this cluster, and podNetwork=false would end that: first move the pods to another CNI plugin, and set nodeNetwork to Disabled" }}
{{- end }}
{{- end }}
{{- if .Capabilities.APIVersions.Has "ipam.allod.io/v1alpha1/NodeReport" }}
{{- range (lookup "ipam.allod.io/v1alpha1" "NodeReport" "" "").items }}
{{- if contains `"type":"allod"` (dig "status" "cni" "config" "" .) }}
{{- fail (printf "the pod network of node %s uses Allod, so podNetwork must stay true" .metadata.name) }}
{{- end }}
{{- end }}
{{- end }}
{{- "true" }}
{{- end }}
{{- end }}

{{- /* (root): fails if an upgrade would turn the pod network on, although no value asks for that. Helm forgets earlier values. */}}
{{- define "allod.refuseUnaskedPodNetwork" }}
{{- $values := .Values }}
{{- $isAsked := or (ne (toString $values.podNetwork) "auto") $values.podCIDR $values.podCIDRv6 $values.agent.networkConfig ($values.agent.settings).ALLOD_CONFLIST }}
{{- if and .Release.IsUpgrade (not $isAsked) }}
{{- range dig "spec" "template" "spec" "containers" list (lookup "apps/v1" "DaemonSet" .Release.Namespace "allod-agent") }}
{{- range .env }}
{{- if eq .name "ALLOD_WITHOUT_POD_NETWORK" }}
{{- fail "this upgrade would make Allod the pod network, because it leaves out podNetwork=false: add --reset-then-reuse-values to keep your values, or set podNetwork to false or true" }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- /* (dict, key, field, values): removes the entries of the list at the key whose field has one of the values. */}}
{{- define "allod.drop" }}
{{- $kept := list }}
{{- range get (index . 0) (index . 1) }}{{ if not (has (get . (index $ 2)) (index $ 3)) }}{{ $kept = append $kept . }}{{ end }}{{ end }}
{{- $_ := set (index . 0) (index . 1) $kept }}
{{- end }}

{{- /* (name of its file, text of an object): the object without what only the pod network uses, as in manifests/no-pod-network. */}}
{{- define "allod.withoutPodNetwork" }}
{{- $name := first . }}{{ $object := last . | fromYaml }}
{{- $noConflist := dict "name" "ALLOD_CONFLIST" "value" "none" }}{{ $without := dict "name" "ALLOD_WITHOUT_POD_NETWORK" "value" "true" }}
{{- if eq $name "daemonset_allod-agent.yaml" }}
{{- $spec := $object.spec.template.spec }}{{ $agent := first $spec.containers }}{{ $install := first $spec.initContainers }}
{{- $_ := unset $agent.securityContext.capabilities "add" }}
{{- include "allod.drop" (list $agent "env" "name" (list "ALLOD_SYSCTL_DIR")) }}
{{- include "allod.drop" (list $agent "volumeMounts" "name" (list "sysctls")) }}
{{- include "allod.drop" (list $spec "volumes" "name" (list "sysctls")) }}
{{- $_ := set $install "env" (append $install.env $noConflist) }}
{{- $_ := set $agent "env" (concat $agent.env (list $noConflist $without)) }}
{{- else if eq $name "deployment_allod-gc.yaml" }}
{{- $collector := first $object.spec.template.spec.containers }}
{{- $_ := set $collector "env" (append $collector.env $without) }}
{{- else if eq $name "clusterrole_allod-agent.yaml" }}
{{- include "allod.drop" (list $object "rules" "resources" (list (list "tunnelendpoints") (list "servicecidrs"))) }}
{{- else if eq $name "clusterrole_allod-gc.yaml" }}
{{- include "allod.drop" (list $object "rules" "resources" (list (list "tunnelendpoints") (list "networkpolicies") (list "nodes/status"))) }}
{{- end }}
{{- toYaml $object }}
{{- end }}
