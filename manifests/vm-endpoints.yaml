# Keeps the Services of a KubeVirt VM working during and after a live migration (docs/kubevirt.md#services-of-a-vm).
# It is optional, and useful if Allod is the pod network: kubectl apply -f vm-endpoints.yaml
#
# It needs Kubernetes 1.36. On 1.34 and 1.35, turn on the feature gate MutatingAdmissionPolicy and the API
# admissionregistration.k8s.io/v1beta1, and put that version into both objects.
#
# Both launcher pods of a migration have the VM's IP, and kube-proxy keeps only one entry of an EndpointSlice for each IP.
# This policy gives a launcher that is not ready the state of the launcher that serves the same IP.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata:
  name: allod-vm-endpoints
spec:
  failurePolicy: Ignore
  reinvocationPolicy: Never
  matchConstraints:
    # Another controller might write its slices again and again to undo the change.
    objectSelector:
      matchLabels: { endpointslice.kubernetes.io/managed-by: endpointslice-controller.k8s.io }
    resourceRules:
    - apiGroups: [discovery.k8s.io]
      apiVersions: [v1]
      operations: [CREATE, UPDATE]
      resources: [endpointslices]
  matchConditions:
  - name: has-launcher-and-another-endpoint
    expression: >-
      has(object.endpoints) && object.endpoints != null && size(object.endpoints) > 1 &&
      object.endpoints.exists(e, e.?targetRef.?name.orValue('').startsWith('virt-launcher-'))
  # The first four variables are lists of indexes into the endpoints. An absent condition has the value that kube-proxy assumes.
  variables:
  - name: launchers
    expression: >-
      object.endpoints.transformList(i, e, e.?targetRef.?name.orValue('').startsWith('virt-launcher-') && has(e.nodeName), i)
  - name: ready
    expression: >-
      variables.launchers.filter(i,
        object.endpoints[i].?conditions.?ready.orValue(true) &&
        object.endpoints[i].?conditions.?serving.orValue(true) &&
        !object.endpoints[i].?conditions.?terminating.orValue(false))
  - name: notReady
    expression: >-
      variables.launchers.filter(i,
        !object.endpoints[i].?conditions.?ready.orValue(true) ||
        !object.endpoints[i].?conditions.?serving.orValue(true) ||
        object.endpoints[i].?conditions.?terminating.orValue(false))
  # The last one with an IP wins, so a ready launcher wins over one that serves while it terminates.
  - name: serving
    expression: >-
      variables.notReady.filter(i,
        object.endpoints[i].?conditions.?serving.orValue(true) &&
        object.endpoints[i].?conditions.?terminating.orValue(false)) + variables.ready
  - name: servingIPs
    expression: variables.serving.map(i, string(object.endpoints[i].addresses[0]))
  # Only launchers that are not ready are looked up. Comparing all pairs would exceed CEL's cost limit in a large slice.
  - name: copies
    expression: >-
      variables.notReady
        .map(i, {'to': int(i), 'found': variables.servingIPs.lastIndexOf(string(object.endpoints[i].addresses[0]))})
        .map(c, c.found >= 0, {'to': c.to, 'from': int(variables.serving[c.found])})
        .filter(c, c.from != c.to)
  # The zone and the hints follow the node, because kube-proxy ignores all hints if one ready entry has none.
  mutations:
  - patchType: JSONPatch
    jsonPatch:
      expression: >-
        variables.copies.map(c,
          JSONPatch{op: 'copy', from: '/endpoints/%d/conditions'.format([c.from]), path: '/endpoints/%d/conditions'.format([c.to])}) +
        variables.copies.map(c,
          JSONPatch{op: 'copy', from: '/endpoints/%d/nodeName'.format([c.from]), path: '/endpoints/%d/nodeName'.format([c.to])}) +
        variables.copies.map(c, has(object.endpoints[c.to].zone),
          JSONPatch{op: 'remove', path: '/endpoints/%d/zone'.format([c.to])}) +
        variables.copies.map(c, has(object.endpoints[c.from].zone),
          JSONPatch{op: 'copy', from: '/endpoints/%d/zone'.format([c.from]), path: '/endpoints/%d/zone'.format([c.to])}) +
        variables.copies.map(c, has(object.endpoints[c.to].hints),
          JSONPatch{op: 'remove', path: '/endpoints/%d/hints'.format([c.to])}) +
        variables.copies.map(c, has(object.endpoints[c.from].hints),
          JSONPatch{op: 'copy', from: '/endpoints/%d/hints'.format([c.from]), path: '/endpoints/%d/hints'.format([c.to])})
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata:
  name: allod-vm-endpoints
spec:
  policyName: allod-vm-endpoints
