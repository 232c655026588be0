{{- /* (root, path): the text of an object, in the release's namespace. */}}
{{- define "allod.object" }}
{{- $root := first . }}
{{- $root.Files.Get (last .) | replace "namespace-of-the-helm-release" (quote $root.Release.Namespace) }}
{{- end }}

{{- /* (dict, key, entries): adds entries to the map at the key. Existing entries win, so selectors stay valid. */}}
{{- define "allod.add" }}
{{- $dict := index . 0 }}{{ $key := index . 1 }}
{{- with index . 2 }}{{ $_ := set $dict $key (merge dict (get $dict $key | default dict) .) }}{{ end }}
{{- end }}

{{- /* (dict, key, value): sets the key, or removes it if the value is empty. */}}
{{- define "allod.put" }}
{{- if index . 2 }}{{ $_ := set (index . 0) (index . 1) (index . 2) }}{{ else }}{{ $_ := unset (index . 0) (index . 1) }}{{ end }}
{{- end }}

{{- /* (root, text of an object): the object with the common labels. Without them, the text stays as it is. */}}
{{- define "allod.labelled" }}
{{- with (first .).Values.commonLabels }}
{{- $object := last $ | fromYaml }}
{{- include "allod.add" (list $object.metadata "labels" .) }}
{{- toYaml $object }}
{{- else }}
{{- last . }}
{{- end }}
{{- end }}

{{- /* (root): the labels of an object that is a template, as JSON. */}}
{{- define "allod.labels" }}
{{- merge (dict "app.kubernetes.io/name" "allod") (.Values.commonLabels | default dict) | toJson }}
{{- end }}

{{- /* (root): the name of the image. */}}
{{- define "allod.image" }}
{{- $image := .Values.image }}{{ $repository := $image.repository }}
{{- with (.Values.global).imageRegistry }}
{{- $repository = printf "%s/%s" (trimSuffix "/" .) (regexReplaceAll "^(localhost|[^/]*[.:][^/]*)/" $repository "") }}
{{- end }}
{{- $repository }}:{{ $image.tag }}{{ with $image.digest }}@{{ . }}{{ end }}
{{- end }}

{{- /*
(root, settings): the data of a ConfigMap, as JSON. The settings win over the values for all programs.
toString would write 1000000 as 1e+06.

After `helm upgrade --reuse-values`, values that the older chart did not have are missing. So all templates
must accept that.
*/}}
{{- define "allod.settings" }}
{{- $values := (first .).Values }}{{ $data := dict }}
{{- with $values.logLevel }}{{ $_ := set $data "ALLOD_LOG_LEVEL" . }}{{ end }}
{{- with ($values.apiServer).host }}
{{- $_ := set $data "KUBERNETES_SERVICE_HOST" . }}
{{- $_ := set $data "KUBERNETES_SERVICE_PORT" ($values.apiServer.port | default 6443 | toJson) }}
{{- end }}
{{- range $name, $value := last . }}{{ $_ := set $data $name (ternary $value (toJson $value) (kindIs "string" $value)) }}{{ end }}
{{- toJson $data }}
{{- end }}

{{- /* (root): the data of the collector's ConfigMap, as JSON. */}}
{{- define "allod.collectorSettings" }}
{{- include "allod.settings" (list . .Values.collector.settings) }}
{{- end }}

{{- /* (root): the name of the IPv4 pool for pods, if podCIDRv6 alone leaves pods without IPv4. */}}
{{- define "allod.unusedIPv4Pool" }}
{{- if and .Values.podCIDRv6 (not .Values.podCIDR) (not (hasKey (.Values.agent.settings | default dict) "ALLOD_FAMILIES")) }}
{{- .Values.podPool | default "default-v4" }}
{{- end }}
{{- end }}

{{- /* (root): the data of the agents' ConfigMap, as JSON. */}}
{{- define "allod.agentSettings" }}
{{- $agent := .Values.agent }}
{{- $data := include "allod.settings" (list . $agent.settings) | fromJson }}
{{- with .Values.underlay }}{{ $data = merge $data (dict "ALLOD_UNDERLAY" (join "," .)) }}{{ end }}
{{- if and .Values.podCIDRv6 (not (hasKey $data "ALLOD_FAMILIES")) }}
{{- $unused := include "allod.unusedIPv4Pool" . }}
{{- if and $unused (.Capabilities.APIVersions.Has "ipam.allod.io/v1alpha1/IPPool") }}
{{- if lookup "ipam.allod.io/v1alpha1" "IPPool" "" $unused }}
{{- fail "podCIDRv6 alone would give new pods no IPv4 address, but the cluster has an IPv4 pool for pods: set podCIDR too, or set agent.settings.ALLOD_FAMILIES" }}
{{- end }}
{{- end }}
{{- $_ := set $data "ALLOD_FAMILIES" (empty .Values.podCIDR | ternary "IPv6" "IPv4,IPv6") }}
{{- end }}
{{- range $name, $value := dict "ALLOD_CNI_BIN_DIR" "cniBinDir" "ALLOD_CNI_CONF_DIR" "cniConfDir" }}
{{- if hasKey $data $name }}{{ fail (printf "agent.settings.%s would name a folder that is not mounted: set agent.%s instead" $name $value) }}{{ end }}
{{- end }}
{{- if hasKey $data "ALLOD_POD_NETWORK" }}{{ fail "agent.settings.ALLOD_POD_NETWORK is set by the chart: set podNetwork instead" }}{{ end }}
{{- if ne $agent.cniBinDir "/opt/cni/bin" }}{{ $_ := set $data "ALLOD_CNI_BIN_DIR" $agent.cniBinDir }}{{ end }}
{{- if ne $agent.cniConfDir "/etc/cni/net.d" }}{{ $_ := set $data "ALLOD_CNI_CONF_DIR" $agent.cniConfDir }}{{ end }}
{{- with $agent.networkConfig }}{{ $_ := set $data "network.conflist" . }}{{ end }}
{{- toJson $data }}
{{- end }}

{{- /* (root): the data of the enforcer's ConfigMap, as JSON. A value that is missing leaves the program's default. */}}
{{- define "allod.enforcerSettings" }}
{{- $values := .Values.networkPolicy | default dict }}{{ $data := dict }}{{ $sources := list }}
{{- if not (dig "failOpen" true $values) }}{{ $_ := set $data "ALLOD_FAIL_OPEN" "false" }}{{ end }}
{{- if not (dig "sourceFilter" true $values) }}{{ $_ := set $data "ALLOD_SOURCE_FILTER" "false" }}{{ end }}
{{- range $namespace, $cidrs := $values.allowedSources }}
{{- range $cidrs }}
{{- $_ := include "allod.gateway" . }}{{/* It fails for host bits, with which the enforcer would not start. */}}
{{- $sources = append $sources (printf "%s=%s" $namespace .) }}
{{- end }}
{{- end }}
{{- if hasKey ($values.settings | default dict) "ALLOD_ENFORCE" }}{{ fail "networkPolicy.settings.ALLOD_ENFORCE is set by the chart: set networkPolicy.enabled instead" }}{{ end }}
{{- with $sources }}{{ $_ := set $data "ALLOD_ALLOWED_SOURCES" (join "," .) }}{{ end }}
{{- merge (include "allod.settings" (list . $values.settings) | fromJson) $data | toJson }}
{{- end }}
