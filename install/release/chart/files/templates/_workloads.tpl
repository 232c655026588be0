{{- /* (root, text of the DaemonSet): the DaemonSet with the values. */}}
{{- define "allod.agent" }}
{{- $root := first . }}{{ $values := $root.Values.agent }}
{{- /* The marks keep the second replacement from changing the result of the first. */}}
{{- $text := last . | replace "/opt/cni/bin" "<bin>" | replace "/etc/cni/net.d" "<conf>" }}
{{- $object := $text | replace "<bin>" $values.cniBinDir | replace "<conf>" $values.cniConfDir | fromYaml }}
{{- $spec := $object.spec.template.spec }}
{{- $container := first $spec.containers }}
{{- if eq (toString ($values.settings).ALLOD_CRI_SOCKET) "false" }}{{ fail `agent.settings.ALLOD_CRI_SOCKET is a boolean, as YAML reads a bare off: write "off" in quotes` }}{{ end }}
{{- if eq (toString ($values.settings).ALLOD_CRI_SOCKET) "off" }}
{{- $runtimes := list "containerd" "crio" "k3s" "netns" }}
{{- include "allod.drop" (list $container "volumeMounts" "name" $runtimes) }}
{{- include "allod.drop" (list $spec "volumes" "name" $runtimes) }}
{{- end }}
{{- if dig "dranet" "enabled" false $values }}
{{- $dir := "/var/run/dranet" }}
{{- $_ := set $container "env" (append $container.env (dict "name" "ALLOD_DRANET_SOCKET" "value" (print $dir "/webhook.sock"))) }}
{{- $_ := set $container "volumeMounts" (append $container.volumeMounts (dict "name" "dranet" "mountPath" $dir)) }}
{{- $_ := set $spec "volumes" (append $spec.volumes (dict "name" "dranet" "hostPath" (dict "path" $dir "type" "DirectoryOrCreate"))) }}
{{- end }}
{{- include "allod.pod" (dict "root" $root "part" "agent" "pod" $object.spec.template "settings" (include "allod.agentSettings" $root)) }}
{{- with $values.updateStrategy }}{{ $_ := set $object.spec "updateStrategy" . }}{{ end }}
{{- include "allod.put" (list (first $spec.initContainers) "resources" $values.installResources) }}
{{- $_ := set $spec "volumes" (concat $spec.volumes ($values.extraVolumes | default list)) }}
{{- $_ := set $container "volumeMounts" (concat $container.volumeMounts ($values.extraVolumeMounts | default list)) }}
{{- toYaml $object }}
{{- end }}

{{- /* (root, text of the Deployment): the Deployment with the values. */}}
{{- define "allod.collector" }}
{{- $root := first . }}{{ $values := $root.Values.collector }}
{{- $object := last . | fromYaml }}
{{- include "allod.pod" (dict "root" $root "part" "collector" "pod" $object.spec.template "settings" (include "allod.collectorSettings" $root)) }}
{{- with $values.updateStrategy }}{{ $_ := set $object.spec "strategy" . }}{{ end }}
{{- $_ := set $object.spec "replicas" $values.replicas }}
{{- /* With monitoring the pods name their port, so the scheduler puts only one of them on a node. */}}
{{- if and $root.Values.monitoring.enabled $values.replicas }}
{{- if eq (len ((lookup "v1" "Node" "" "").items | default list)) 1 }}{{ $_ := set $object.spec "replicas" 1 }}{{ end }}
{{- end }}
{{- toYaml $object }}
{{- end }}

{{- /* (root, text of the enforcer's DaemonSet): the DaemonSet with the values. */}}
{{- define "allod.enforcer" }}
{{- $root := first . }}{{ $values := deepCopy ($root.Values.networkPolicy | default dict) }}
{{- $object := last . | fromYaml }}{{ $spec := $object.spec.template.spec }}{{ $container := first $spec.containers }}
{{- /* After `helm upgrade --reuse-values` the defaults are missing. Without its tolerations the enforcer would skip nodes. */}}
{{- range $name, $default := dict "resources" $container.resources "nodeSelector" $spec.nodeSelector "tolerations" $spec.tolerations }}
{{- if not (hasKey $values $name) }}{{ $_ := set $values $name $default }}{{ end }}
{{- end }}
{{- if eq (toString $values.enabled) "true" }}
{{- $_ := set $container "env" (append $container.env (dict "name" "ALLOD_ENFORCE" "value" "true")) }}
{{- end }}
{{- include "allod.pod" (dict "root" $root "part" "networkPolicy" "values" $values "pod" $object.spec.template "settings" (include "allod.enforcerSettings" $root)) }}
{{- with $values.updateStrategy }}{{ $_ := set $object.spec "updateStrategy" . }}{{ end }}
{{- /* The NRI directory is the only volume. In the container it always has the path at which the program looks for it. */}}
{{- $nri := (first $spec.volumes).hostPath }}
{{- with dig "nriDir" $nri.path $values }}
{{- $_ := set $nri "path" . }}
{{- else }}
{{- $_ := unset $spec "volumes" }}{{ $_ := unset $container "volumeMounts" }}
{{- end }}
{{- toYaml $object }}
{{- end }}

{{- /*
Applies the values that all workloads have in common to a pod template. Prints nothing. "part" names the workload's
group of values, and the optional "values" replaces that group.
*/}}
{{- define "allod.pod" }}
{{- $values := .values | default (get .root.Values .part) }}{{ $image := .root.Values.image }}{{ $spec := .pod.spec }}{{ $part := .part }}{{ $root := .root }}
{{- range concat ($spec.initContainers | default list) $spec.containers }}
{{- $_ := set . "image" (include "allod.image" $root) }}
{{- include "allod.put" (list . "imagePullPolicy" $image.pullPolicy) }}
{{- range .env }}
{{- if hasKey ($values.settings | default dict) .name }}
{{- fail (printf "%s.settings.%s would have no effect, because the pod sets this variable itself: remove the setting" $part .name) }}
{{- end }}
{{- end }}
{{- end }}
{{- include "allod.put" (list (first $spec.containers) "resources" $values.resources) }}
{{- include "allod.put" (list $spec "imagePullSecrets" .root.Values.imagePullSecrets) }}
{{- include "allod.put" (list $spec "nodeSelector" $values.nodeSelector) }}
{{- include "allod.put" (list $spec "tolerations" $values.tolerations) }}
{{- include "allod.put" (list $spec "affinity" $values.affinity) }}
{{- with $values.priorityClassName }}{{ $_ := set $spec "priorityClassName" . }}{{ end }}
{{- /* A process reads its settings only at its start. A new checksum replaces the pods. */}}
{{- if fromJson .settings }}
{{- include "allod.add" (list .pod.metadata "annotations" (dict "checksum/settings" (sha256sum .settings))) }}
{{- end }}
{{- include "allod.add" (list .pod.metadata "annotations" $values.podAnnotations) }}
{{- include "allod.add" (list .pod.metadata "labels" $values.podLabels) }}
{{- include "allod.add" (list .pod.metadata "labels" $root.Values.commonLabels) }}
{{- end }}
