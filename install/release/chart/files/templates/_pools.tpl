{{- /* (cidr): the first host address of a range, which is the gateway of its pods. */}}
{{- define "allod.gateway" }}
{{- $network := splitList "/" . | first }}
{{- if contains ":" $network }}
{{- trimSuffix "0" $network }}1
{{- else }}
{{- $octets := splitList "." $network }}{{ $number := 0 }}{{ $size := 1 }}
{{- range $octets }}
{{- if gt (atoi .) 255 }}{{ fail (printf "%s is not an IPv4 range: %s is above 255" $ .) }}{{ end }}
{{- $number = add (mul $number 256) (atoi .) }}
{{- end }}
{{- range untilStep (splitList "/" . | last | atoi) 32 1 }}{{ $size = mul $size 2 }}{{ end }}
{{- if mod $number $size }}{{ fail (printf "the range %s has host bits: write the first address of the range, such as 10.64.0.0/16" .) }}{{ end }}
{{- initial $octets | join "." }}.{{ last $octets | atoi | add1 }}
{{- end }}
{{- end }}

{{- /*
(root): the spec of each pool by its name, as JSON.

If the chart makes the pod network, every pool that a pod can get unasked must work in it. Such a pool gets a
gateway, the tunnel, NAT and podNetwork: true, unless its own values set these fields. A pool without ranges counts as
one range. A further pool with its own gateway and ranges describes a LAN, and gets nothing.
*/}}
{{- define "allod.pools" }}
{{- $values := .Values }}{{ $pools := deepCopy ($values.pools | default dict) }}{{ $tunnel := $values.tunnelMode | default "VXLAN" }}
{{- $defaults := dict ($values.podPool | default "default-v4") $values.podCIDR ($values.podPoolv6 | default "default-v6") $values.podCIDRv6 }}
{{- if lt (len $defaults) 2 }}{{ fail "podPool and podPoolv6 name the same pool: give each family its own" }}{{ end }}
{{- range $name, $spec := $pools }}{{ if kindIs "invalid" $spec }}{{ $_ := unset $pools $name }}{{ end }}{{ end }}
{{- range $name, $cidr := $defaults }}
{{- $own := get $pools $name | default dict }}
{{- if and $own.cidr (ne $own.cidr $cidr) }}{{ fail (printf "pools.%s.cidr would make a pool without the pod network: set podCIDR or podCIDRv6 instead" $name) }}{{ end }}
{{- if $cidr }}{{ $_ := set $pools $name (merge $own (dict "cidr" $cidr)) }}{{ end }}
{{- end }}
{{- range $name, $spec := $pools }}
{{- if not ($spec | default dict).cidr }}{{ fail (printf "pools.%s has no cidr: set it, or remove the pool from the values with --set pools.%[1]s=null" $name) }}{{ end }}
{{- $hasAutomaticRange := false }}
{{- range $spec.ranges | default (list dict) }}
{{- $mode := .assignmentMode | default (empty .name | ternary "Automatic" "Manual") }}
{{- $uses := .allowedUses | default $spec.allowedUses | default (list "Workload") }}
{{- if and (eq $mode "Automatic") (has "Workload" $uses) }}{{ $hasAutomaticRange = true }}{{ end }}
{{- end }}
{{- $isAutomatic := and (ne (toString $spec.assignmentMode) "Manual") $hasAutomaticRange }}
{{- $isLAN := or (and $spec.gateway $spec.ranges) (eq (toString $spec.podNetwork) "false") }}
{{- if or (get $defaults $name) (and $isAutomatic (not $isLAN) (or $values.podCIDR $values.podCIDRv6)) }}
{{- $familyValue := contains ":" $spec.cidr | ternary "podCIDRv6" "podCIDR" }}
{{- if not (or (get $values $familyValue) $values.agent.networkConfig (hasKey ($values.agent.settings | default dict) "ALLOD_FAMILIES")) }}
{{- fail (printf "no pod would ask for an address of pools.%s, because %s is not set: move the range to %s" $name $familyValue $familyValue) }}
{{- end }}
{{- if not (hasKey $spec "podNetwork") }}{{ $_ := set $spec "podNetwork" true }}{{ end }}
{{- if not (hasKey $spec "gateway") }}{{ $_ := set $spec "gateway" (include "allod.gateway" $spec.cidr) }}{{ end }}
{{- if not (hasKey $spec "natOutgoing") }}{{ $_ := set $spec "natOutgoing" (ne (toString $values.natOutgoing) "false") }}{{ end }}
{{- if and (ne $tunnel "None") (not $spec.vxlanMode) (not $spec.ipipMode) }}
{{- $field := and (hasPrefix "IPIP" $tunnel) (not (contains ":" $spec.cidr)) | ternary "ipipMode" "vxlanMode" }}
{{- $_ := set $spec $field (hasSuffix "CrossSubnet" $tunnel | ternary "CrossSubnet" "Always") }}
{{- end }}
{{- range list "vxlanMode" "ipipMode" }}{{ $_ := set $spec . (get $spec . | default "Never") }}{{ end }}
{{- end }}
{{- end }}
{{- toJson $pools }}
{{- end }}

{{- /* (root): fails if the Job could not apply the pools, because the cluster keeps a CRD that lacks their field podNetwork. */}}
{{- define "allod.refuseOlderCRD" }}
{{- if not .Values.crds.enabled }}
{{- range dig "spec" "versions" list (lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" "ippools.ipam.allod.io") }}
{{- if not (hasKey .schema.openAPIV3Schema.properties.spec.properties "podNetwork") }}
{{- range $name, $spec := include "allod.pools" $ | fromJson }}
{{- if hasKey $spec "podNetwork" }}
{{- fail (printf "the cluster's CRDs are older than this chart, and lack the field podNetwork of pool %s: apply the new CRDs first, or set crds.enabled=true" $name) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- /* (object): fails for an object of Allod, also inside a List. */}}
{{- define "allod.refuseOwnKinds" }}
{{- if hasPrefix "ipam.allod.io/" (toString .apiVersion) }}
{{- fail "extraObjects has an object of ipam.allod.io, which Helm would delete while it is in use: use the values pools, reservations and configuration" }}
{{- end }}
{{- range .items }}{{ include "allod.refuseOwnKinds" . }}{{ end }}
{{- end }}

{{- /* (kind, name, spec): an object of Allod, as JSON. */}}
{{- define "allod.resource" }}
{{- dict "apiVersion" "ipam.allod.io/v1alpha1" "kind" (first .) "metadata" (dict "name" (index . 1)) "spec" (last .) | toJson }}
{{- end }}

{{- /*
(root): the objects that the values ask for, by file, as JSON. The result is empty if they ask for none.

Each file is applied under its own field manager, so a field that leaves a file is removed from the object.
nodeNetwork has a file of its own, because pools stay when they leave the values, and still need their tunnel.
*/}}
{{- define "allod.hookFiles" }}
{{- $values := .Values }}{{ $pools := include "allod.pools" . | fromJson }}
{{- $configuration := deepCopy ($values.configuration | default dict) }}
{{- with $values.encryption }}{{ $_ := set $configuration "wireguard" . }}{{ end }}
{{- with $values.natExcept }}{{ $_ := set $configuration "natExcept" . }}{{ end }}
{{- $files := dict }}
{{- if or $pools $values.reservations $configuration }}
{{- $nodeNetwork := get $configuration "nodeNetwork" }}{{ $_ := unset $configuration "nodeNetwork" }}
{{- $objects := list (include "allod.resource" (list "IPAMConfiguration" "default" $configuration) | fromJson) }}
{{- range $name, $spec := $values.reservations }}
{{- if kindIs "slice" $spec }}{{ $spec = dict "reservedCIDRs" $spec }}{{ end }}
{{- $objects = append $objects (include "allod.resource" (list "IPReservation" $name $spec) | fromJson) }}
{{- end }}
{{- range $name, $spec := $pools }}
{{- $pool := include "allod.resource" (list "IPPool" $name $spec) | fromJson }}
{{- if has $name (without (list $values.podPool $values.podPoolv6) "default-v4" "default-v6") }}
{{- include "allod.add" (list $pool.metadata "annotations" (dict "ipam.allod.io/pod-pool" "true")) }}
{{- end }}
{{- /* The Job must tell a field that the pool's values have lost from one that they never had. */}}
{{- $own := get ($values.pools | default dict) $name | default dict }}{{ $inherited := list }}
{{- range keys (omit $spec "cidr") | sortAlpha }}{{ if not (hasKey $own .) }}{{ $inherited = append $inherited . }}{{ end }}{{ end }}
{{- with $inherited }}{{ include "allod.add" (list $pool.metadata "annotations" (dict "ipam.allod.io/inherited" (join "," .))) }}{{ end }}
{{- $objects = append $objects $pool }}
{{- $hasTunnel := without (list $spec.vxlanMode $spec.ipipMode | compact) "Never" }}
{{- if or $hasTunnel $spec.natOutgoing }}{{ $nodeNetwork = $nodeNetwork | default "Enabled" }}{{ end }}
{{- end }}
{{- $_ := set $files "values.yaml" (toYaml $objects) }}
{{- with $nodeNetwork }}
{{- $object := include "allod.resource" (list "IPAMConfiguration" "default" (dict "nodeNetwork" .)) | fromJson }}
{{- $_ := set $files "network.yaml" (list $object | toYaml) }}
{{- end }}
{{- end }}
{{- toJson $files }}
{{- end }}

{{- /* (root, name, events, weight): the metadata of a hook. Argo CD runs it during the sync, and before all other objects if the weight is negative. */}}
{{- define "allod.hookMetadata" }}
name: {{ index . 1 }}
labels: {{ include "allod.labels" (first .) }}
annotations:
  helm.sh/hook: {{ index . 2 }}
  helm.sh/hook-weight: {{ last . | quote }}
  helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
  helm.sh/hook-output-log-policy: hook-failed
  argocd.argoproj.io/hook: Sync
  argocd.argoproj.io/sync-wave: {{ last . | quote }}
  argocd.argoproj.io/hook-delete-policy: BeforeHookCreation,HookSucceeded
{{- end }}
