{{- /*
A Job creates the pools, the reservations and the configuration. They cannot be templates: Helm refuses
objects whose CRD is in the same release, and would delete them while they are in use.
*/}}
{{- include "allod.refuseOlderCRD" . }}
{{- $files := include "allod.hookFiles" . | fromJson }}
{{- /*
Argo CD only renders the chart, always as an installation, and lookup finds nothing. It does pass the cluster's API
versions. So if the cluster has Allod, the first Job runs at every sync, and makes the checks that need lookup.
*/}}
{{- $isOnlyRendered := false }}{{ $checks := list }}{{ $checksPolicy := false }}
{{- if and .Release.IsInstall (.Capabilities.APIVersions.Has "ipam.allod.io/v1alpha1") }}
{{- $isOnlyRendered = not (lookup "v1" "Node" "" "") }}
{{- end }}
{{- if $isOnlyRendered }}
{{- if include "allod.lacksPodNetwork" . }}{{ $checks = append $checks "--refuse-pod-network" }}{{ end }}
{{- with include "allod.unusedIPv4Pool" . }}{{ $checks = append $checks (print "--refuse-ipv4-pool=" .) }}{{ end }}
{{- $checksPolicy = include "allod.mayRemoveEndpointsPolicy" . }}
{{- if $checksPolicy }}{{ $checks = append $checks (print "--refuse-endpoints-policy=" (include "allod.mutatingPolicyVersion" .)) }}{{ end }}
{{- end }}
{{- if or $files $checks }}
{{- $after := "post-install,post-upgrade,post-rollback" }}
{{- /* On Talos a wrong range stops the first installation too, before an agent changes a node. */}}
{{- $before := ternary "pre-install" "pre-upgrade" $isOnlyRendered }}
{{- if .Release.IsInstall }}
{{- range (lookup "v1" "Node" "" "").items }}
{{- if hasPrefix "Talos " (dig "status" "nodeInfo" "osImage" "" .) }}{{ $before = "pre-install" }}{{ end }}
{{- end }}
{{- end }}
{{- $metadata := include "allod.hookMetadata" (list . "allod-pools" (print $before "," $after) -2) | trim | nindent 2 }}
apiVersion: v1
kind: ServiceAccount
metadata: {{- $metadata }}
  namespace: {{ quote .Release.Namespace }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {{- $metadata }}
rules:
- apiGroups: [ipam.allod.io]
  resources: [ipamconfigurations, ippools, ipreservations]
  verbs: [create, patch]
- apiGroups: [ipam.allod.io]
  resources: [ippools, ipreservations]
  verbs: [list]
- apiGroups: [""]
  resources: [nodes]
  verbs: [list]
- apiGroups: [networking.k8s.io]
  resources: [servicecidrs]
  verbs: [list]
{{- if $checks }}
- apiGroups: [ipam.allod.io]
  resources: [nodereports, tunnelendpoints]
  verbs: [list]
{{- end }}
{{- if $checksPolicy }}
- apiGroups: [admissionregistration.k8s.io]
  resources: [mutatingadmissionpolicies]
  resourceNames: [allod-vm-endpoints]
  verbs: [get]
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {{- $metadata }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: allod-pools }
subjects: [{ kind: ServiceAccount, name: allod-pools, namespace: {{ quote .Release.Namespace }} }]
---
{{- /* The pod of kube-controller-manager tells the podSubnets of Talos. */}}
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- $metadata }}
  namespace: kube-system
rules:
- apiGroups: [""]
  resources: [pods]
  verbs: [list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- $metadata }}
  namespace: kube-system
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: allod-pools }
subjects: [{ kind: ServiceAccount, name: allod-pools, namespace: {{ quote .Release.Namespace }} }]
---
apiVersion: v1
kind: ConfigMap
{{- /* A client-side apply copies the object into an annotation, which is too small for 2,800 MAC reservations. */}}
metadata: {{- $metadata }}
    argocd.argoproj.io/sync-options: ServerSideApply=true
  namespace: {{ quote .Release.Namespace }}
data: {{- toYaml $files | nindent 2 }}

{{- /* The pod is the collector's with another command, so it runs before the cluster has a pod network. */}}
{{- $collector := include "allod.collector" (list . (include "allod.object" (list . "objects/plain/deployment_allod-gc.yaml"))) | fromYaml }}
{{- $pod := $collector.spec.template }}
{{- $_ := set $pod.metadata.labels "app.kubernetes.io/component" "pools" }}
{{- $_ := unset $pod.spec "topologySpreadConstraints" }}
{{- include "allod.put" (list $pod.spec "affinity" (pick ($pod.spec.affinity | default dict) "nodeAffinity")) }}
{{- /* An upgrade must also work while the only node is cordoned. */}}
{{- $cordoned := dict "key" "node.kubernetes.io/unschedulable" "operator" "Exists" "effect" "NoSchedule" }}
{{- $_ := set $pod.spec "tolerations" (append ($pod.spec.tolerations | default list) $cordoned) }}
{{- $_ := set $pod.spec "serviceAccountName" "allod-pools" }}
{{- $_ := set $pod.spec "restartPolicy" "Never" }}
{{- $_ := set $pod.spec "volumes" (list (dict "name" "objects" "configMap" (dict "name" "allod-pools"))) }}
{{- $container := pick (first $pod.spec.containers) "image" "imagePullPolicy" "envFrom" "resources" "securityContext" }}
{{- $_ := set $container "name" "pools" }}
{{- $_ := set $container "volumeMounts" (list (dict "name" "objects" "mountPath" "/objects")) }}
{{- $_ := set $pod.spec "containers" (list $container) }}
{{- /* Before an upgrade, the collector's ConfigMap still has the old address. */}}
{{- range $name, $value := pick (include "allod.collectorSettings" . | fromJson) "KUBERNETES_SERVICE_HOST" "KUBERNETES_SERVICE_PORT" }}
{{- $_ := set $container "env" (append ($container.env | default list) (dict "name" $name "value" $value)) }}
{{- end }}
{{- $args := list "install" "objects" }}
{{- if $files }}{{ $args = append $args "/objects/values.yaml" }}{{ end }}
{{- if hasKey $files "network.yaml" }}{{ $args = append $args "/objects/network.yaml" }}{{ end }}

{{- /* The run before an upgrade stops it if a value is invalid, and creates a new pool before agents ask for it. */}}
{{- $jobs := list }}
{{- if $files }}{{ $jobs = append $jobs (dict "name" "allod-pools" "events" $after "weight" 0 "args" $args) }}{{ end }}
{{- if or .Release.IsUpgrade (eq $before "pre-install") }}
{{- $jobs = append $jobs (dict "name" (print "allod-pools-before-" (trimPrefix "pre-" $before)) "events" $before "weight" -1 "args" (concat $args (list "--before-upgrade") $checks)) }}
{{- end }}
{{- range $jobs }}
{{- if eq .events "pre-install" }}{{ $_ := unset $container "envFrom" }}{{ end }}
{{- $_ := set $container "args" .args }}
---
apiVersion: batch/v1
kind: Job
metadata: {{- include "allod.hookMetadata" (list $ .name .events .weight) | trim | nindent 2 }}
  namespace: {{ quote $.Release.Namespace }}
spec:
  backoffLimit: 0
  ttlSecondsAfterFinished: 86400
  template: {{- toYaml $pod | nindent 4 }}
{{- end }}
{{- end }}
