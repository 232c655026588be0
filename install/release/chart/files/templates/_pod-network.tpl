{{- /*
(root): whether Allod is the pod network.

  true    Every node without another CNI plugin gets Allod's network.
  auto    The same, once a pool is made for the pod network. These are the objects of the manifests.
  false   Allod has neither a network nor the privileges for one.

Helm forgets earlier values. So if no value decides, the role that the cluster shows stays.
*/}}
{{- define "allod.role" }}
{{- $values := .Values }}
{{- if eq (toString $values.podNetwork) "false" }}
{{- include "allod.refuseIfPodNetworkIsNeeded" . }}false
{{- else if or (eq (toString $values.podNetwork) "true") $values.podCIDR $values.podCIDRv6 }}true
{{- else }}
{{- $pod := dig "spec" "template" "spec" dict (lookup "apps/v1" "DaemonSet" .Release.Namespace "allod-agent") }}{{ $variables := list }}
{{- range concat ($pod.initContainers | default list) ($pod.containers | default list) }}
{{- range .env }}{{ $variables = append $variables .name }}{{ end }}
{{- end }}
{{- $hasPrivileges := and $pod (not (has "ALLOD_WITHOUT_POD_NETWORK" $variables)) }}
{{- /* A migration begins with ALLOD_CONFLIST=none, and needs the privileges. */}}
{{- $isAsked := or (include "allod.valueForPodNetwork" .) ($values.agent.settings).ALLOD_CONFLIST }}
{{- if or (has "ALLOD_POD_NETWORK" $variables) (include "allod.servedNode" .) }}true
{{- else if or $isAsked $hasPrivileges (include "allod.hasTunnelEndpoints" .) }}auto
{{- else }}false
{{- end }}
{{- end }}
{{- end }}

{{- /* (root): "true" if Allod serves only secondary networks and Services. */}}
{{- define "allod.lacksPodNetwork" }}
{{- if eq (include "allod.role" .) "false" }}true{{ end }}
{{- end }}

{{- /* (root, role): "true" if the chart has the enforcer of NetworkPolicies. */}}
{{- define "allod.enforces" }}
{{- if not (has "false" (list (last .) (toString ((first .).Values.networkPolicy).enabled))) }}true{{ end }}
{{- end }}

{{- /* (root): the name of a value that needs the pod network, if there is one. */}}
{{- define "allod.valueForPodNetwork" }}
{{- $values := .Values }}{{ $settings := $values.agent.settings | default dict }}{{ $found := "" }}
{{- $needs := dict "podCIDR" $values.podCIDR "podCIDRv6" $values.podCIDRv6 "encryption" (without (list $values.encryption | compact) "Disabled")
  "networkPolicy.enabled" (eq (toString ($values.networkPolicy).enabled) "true") "configuration.nodeNetwork" (eq (toString ($values.configuration).nodeNetwork) "Enabled")
  "agent.networkConfig" $values.agent.networkConfig "agent.settings.ALLOD_CONFLIST" (without (list $settings.ALLOD_CONFLIST | compact) "none")
  "agent.settings.ALLOD_REPLACE" (has (toString $settings.ALLOD_REPLACE | lower) (list "1" "t" "true")) }}
{{- range $name, $spec := $values.pools }}
{{- with $spec }}{{ $_ := set $needs (print "pools." $name) (or .podNetwork .natOutgoing (without (list .vxlanMode .ipipMode | compact) "Never")) }}{{ end }}
{{- end }}
{{- range $name, $isNeeded := $needs }}{{ if $isNeeded }}{{ $found = $found | default $name }}{{ end }}{{ end }}
{{- $found }}
{{- end }}

{{- /* (root): the name of a node whose pod network uses Allod, if there is one. */}}
{{- define "allod.servedNode" }}
{{- $found := "" }}
{{- if .Capabilities.APIVersions.Has "ipam.allod.io/v1alpha1/NodeReport" }}
{{- range (lookup "ipam.allod.io/v1alpha1" "NodeReport" "" "").items }}
{{- if contains `"type":"allod"` (dig "status" "cni" "config" "" .) }}{{ $found = .metadata.name }}{{ end }}
{{- end }}
{{- end }}
{{- $found }}
{{- end }}

{{- /* (root): "true" if Allod connects the nodes. */}}
{{- define "allod.hasTunnelEndpoints" }}
{{- if .Capabilities.APIVersions.Has "ipam.allod.io/v1alpha1/TunnelEndpoint" }}
{{- if (lookup "ipam.allod.io/v1alpha1" "TunnelEndpoint" "" "").items }}true{{ end }}
{{- end }}
{{- end }}

{{- /* (root): fails if other values or the cluster contradict podNetwork: false. */}}
{{- define "allod.refuseIfPodNetworkIsNeeded" }}
{{- with include "allod.valueForPodNetwork" . }}
{{- fail (printf "%s needs Allod's pod network, but podNetwork is false: remove one of the two values" .) }}
{{- end }}
{{- if include "allod.hasTunnelEndpoints" . }}
{{- fail "Allod connects the nodes of this cluster, and podNetwork=false would end that: first move the pods to another CNI plugin, and set nodeNetwork to Disabled" }}
{{- end }}
{{- with include "allod.servedNode" . }}
{{- fail (printf "the pod network of node %s uses Allod, so podNetwork must stay true" .) }}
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
{{- else }}
{{- $object = dict }}{{/* The text stays as it is, because fromYaml rounds large numbers. */}}
{{- end }}
{{- if $object }}{{ toYaml $object }}{{ else }}{{ last . }}{{ end }}
{{- end }}

{{- /* (role, text of the DaemonSet): the DaemonSet for the role true or false, in which no node waits for a pool. */}}
{{- define "allod.withFixedRole" }}
{{- $object := last . | fromYaml }}
{{- $spec := $object.spec.template.spec }}{{ $install := first $spec.initContainers }}
{{- range (first $spec.containers).volumeMounts }}
{{- if and (eq .name "cni-conf") (not .subPath) }}{{ $_ := set . "readOnly" true }}{{ end }}
{{- end }}
{{- if eq (first .) "true" }}
{{- $_ := set $install "env" (append $install.env (dict "name" "ALLOD_POD_NETWORK" "value" "true")) }}
{{- end }}
{{- toYaml $object }}
{{- end }}
