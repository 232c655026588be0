{{- /*
"helm test" runs "status --wait". Its read-only account exists only during the test. The pod stays until the next
test, because "helm test --logs" reads its log afterwards. That flag looks for a pod with the name of each test
object, so all have one name.
*/}}
{{- define "allod.testMetadata" }}
name: allod-test
labels: {{ include "allod.labels" (first .) }}
annotations:
  helm.sh/hook: test
  helm.sh/hook-weight: {{ index . 1 | quote }}
  helm.sh/hook-delete-policy: {{ last . }}
{{- end }}
{{- $accountMetadata := include "allod.testMetadata" (list . -1 "before-hook-creation,hook-succeeded,hook-failed") | trim | nindent 2 }}
apiVersion: v1
kind: ServiceAccount
metadata: {{- $accountMetadata }}
  namespace: {{ quote .Release.Namespace }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {{- $accountMetadata }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: allod-viewer }
subjects: [{ kind: ServiceAccount, name: allod-test, namespace: {{ quote .Release.Namespace }} }]

{{- /* The pod is the collector's with another command, so it also runs while the pod network is broken. */}}
{{- $collector := include "allod.collector" (list . (include "allod.object" (list . "objects/plain/deployment_allod-gc.yaml"))) | fromYaml }}
{{- $spec := omit $collector.spec.template.spec "topologySpreadConstraints" "priorityClassName" }}
{{- include "allod.put" (list $spec "affinity" (pick ($spec.affinity | default dict) "nodeAffinity")) }}
{{- $_ := set $spec "serviceAccountName" "allod-test" }}
{{- $_ := set $spec "restartPolicy" "Never" }}
{{- $container := pick (first $spec.containers) "image" "imagePullPolicy" "resources" "securityContext" }}
{{- $_ := set $container "name" "status" }}
{{- /* Helm gives up after five minutes. The pod must print the cause before that. */}}
{{- $_ := set $container "args" (list "status" "--datastore=kubernetes" "--wait" "--timeout=3m") }}
{{- range $name, $value := pick (include "allod.collectorSettings" . | fromJson) "KUBERNETES_SERVICE_HOST" "KUBERNETES_SERVICE_PORT" }}
{{- $_ := set $container "env" (append ($container.env | default list) (dict "name" $name "value" $value)) }}
{{- end }}
{{- $_ := set $spec "containers" (list $container) }}
---
apiVersion: v1
kind: Pod
metadata: {{- include "allod.testMetadata" (list . 0 "before-hook-creation") | trim | nindent 2 }}
  namespace: {{ quote .Release.Namespace }}
spec: {{- toYaml $spec | nindent 2 }}
