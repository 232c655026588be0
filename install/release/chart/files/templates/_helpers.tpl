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

{{- /* (settings): the data of a ConfigMap, as JSON. toString would write 1000000 as 1e+06. */}}
{{- define "allod.settings" }}
{{- $data := dict }}
{{- range $name, $value := . }}{{ $_ := set $data $name (ternary $value (toJson $value) (kindIs "string" $value)) }}{{ end }}
{{- toJson $data }}
{{- end }}

{{- /* (root): the data of the agents' ConfigMap, as JSON. */}}
{{- define "allod.agentSettings" }}
{{- $agent := .Values.agent }}
{{- $data := include "allod.settings" $agent.settings | fromJson }}
{{- range $name, $value := dict "ALLOD_CNI_BIN_DIR" "cniBinDir" "ALLOD_CNI_CONF_DIR" "cniConfDir" }}
{{- if hasKey $data $name }}{{ fail (printf "agent.settings.%s would name a folder that is not mounted: set agent.%s instead" $name $value) }}{{ end }}
{{- end }}
{{- if ne $agent.cniBinDir "/opt/cni/bin" }}{{ $_ := set $data "ALLOD_CNI_BIN_DIR" $agent.cniBinDir }}{{ end }}
{{- if ne $agent.cniConfDir "/etc/cni/net.d" }}{{ $_ := set $data "ALLOD_CNI_CONF_DIR" $agent.cniConfDir }}{{ end }}
{{- with $agent.networkConfig }}{{ $_ := set $data "network.conflist" . }}{{ end }}
{{- toJson $data }}
{{- end }}
