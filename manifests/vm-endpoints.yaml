# Keeps the Services of a KubeVirt VM working during and after a live migration (docs/kubevirt.md#services-of-a-vm).
# It is optional, and useful if Allod is the pod network: kubectl apply -f vm-endpoints.yaml
#
# It needs Kubernetes 1.36. On 1.34 and 1.35, turn on the feature gate MutatingAdmissionPolicy and the API
# admissionregistration.k8s.io/v1beta1, and put that version into both objects.
#
# Both launcher pods of a migration have the VM's IP, and kube-proxy keeps only one entry of an EndpointSlice for each IP.
# This policy gives a launcher that is not ready the state of the launcher that serves the same IP. The source can
# stop being ready before the target is. For that time, the IP serves only if the Service has no ready endpoint.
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
  - name: has-launcher
    expression: >-
      has(object.endpoints) && object.endpoints != null &&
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
  - name: lookups
    expression: >-
      variables.notReady.map(i, {'to': int(i), 'found': variables.servingIPs.lastIndexOf(string(object.endpoints[i].addresses[0]))})
  - name: copies
    expression: >-
      variables.lookups
        .map(c, c.found >= 0, {'to': c.to, 'from': int(variables.serving[c.found])})
        .filter(c, c.from != c.to)
  - name: unserved
    expression: variables.lookups.map(c, c.found < 0, c.to)
  # This has the node of each pod that served before this write, or "" if it served as a fallback.
  - name: servedOn
    expression: >-
      oldObject == null || !has(oldObject.endpoints) || oldObject.endpoints == null ? {} :
      oldObject.endpoints.transformMapEntry(i, e, e.?conditions.?serving.orValue(true) && has(e.nodeName) && has(e.targetRef),
        {string(e.targetRef.name): e.?conditions.?terminating.orValue(false) ? '' : string(e.nodeName)})
  # A launcher that served with a state that was not its own is the target of a migration, and is about to be ready.
  - name: arriving
    expression: >-
      variables.unserved.filter(i,
        !object.endpoints[i].?conditions.?terminating.orValue(false) &&
        variables.servedOn[?string(object.endpoints[i].targetRef.name)].orValue(string(object.endpoints[i].nodeName)) != object.endpoints[i].nodeName)
  - name: arrivingIPs
    expression: variables.arriving.map(i, string(object.endpoints[i].addresses[0]))
  - name: fallbacks
    expression: variables.unserved.filter(i, string(object.endpoints[i].addresses[0]) in variables.arrivingIPs)
  # The zone and the hints follow the node, because kube-proxy ignores all hints if one ready entry has none.
  # A fallback that is not the target loses its node. So the next write does not take it for a target.
  mutations:
  - patchType: JSONPatch
    jsonPatch:
      expression: >-
        variables.fallbacks.map(i,
          JSONPatch{op: 'add', path: '/endpoints/%d/conditions'.format([i]), value: {'ready': false, 'serving': true, 'terminating': true}}) +
        variables.fallbacks.map(i, !(i in variables.arriving),
          JSONPatch{op: 'remove', path: '/endpoints/%d/nodeName'.format([i])}) +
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
