{{- /* The policy of docs/vm-import.md, for the value vmDNS. toJson makes a literal of CEL from each list. */}}
{{- $dns := .Values.vmDNS | default dict }}
{{- if or $dns.networks $dns.nameservers $dns.searches }}
{{- if not (and $dns.networks $dns.nameservers) }}
{{- fail "vmDNS needs both networks and nameservers: write it like { networks: [shop/vm-lan], nameservers: [192.168.10.2] }" }}
{{- end }}
{{- $apiVersion := include "allod.mutatingPolicyAPI" (list . "vmDNS" "remove the value and give each VM a dnsConfig") }}
{{- /* KubeVirt writes the name and the namespace of each network in this order. */}}
{{- $entries := list }}
{{- range $dns.networks }}
{{- $entry := printf `"name":"%s","namespace":"` (base .) }}
{{- if contains "/" . }}{{ $entry = printf `%s%s"` $entry (dir .) }}{{ end }}
{{- $entries = append $entries $entry }}
{{- end }}
apiVersion: {{ $apiVersion }}
kind: MutatingAdmissionPolicy
metadata:
  name: allod-vm-dns
  labels: {{ include "allod.labels" . }}
spec:
  failurePolicy: Fail
  reinvocationPolicy: Never
  matchConstraints:
    objectSelector: { matchLabels: { kubevirt.io: virt-launcher } }
    resourceRules: [{ apiGroups: [""], apiVersions: [v1], resources: [pods], operations: [CREATE] }]
  matchConditions:
    - name: has-no-dns-config
      expression: "!has(object.spec.dnsConfig)"
    - name: is-on-a-listed-network
      expression: >-
        {{ toJson $entries }}.exists(entry,
        object.metadata.?annotations[?'k8s.v1.cni.cncf.io/networks'].orValue('').contains(entry))
  mutations:
    - patchType: JSONPatch
      jsonPatch:
        expression: >-
          [JSONPatch{op: "add", path: "/spec/dnsPolicy", value: "None"},
          JSONPatch{op: "add", path: "/spec/dnsConfig", value: Object.spec.dnsConfig{
          nameservers: {{ toJson $dns.nameservers }}{{ with $dns.searches }}, searches: {{ toJson . | lower }}{{ end }} }}]
---
apiVersion: {{ $apiVersion }}
kind: MutatingAdmissionPolicyBinding
metadata:
  name: allod-vm-dns
  labels: {{ include "allod.labels" . }}
spec: { policyName: allod-vm-dns }
{{- end }}
