# This admission policy limits a node to its own records. RBAC cannot say that, because all nodes share two accounts. The policy
# takes the node's name from the token. docs/security.md lists what it prevents, and what it does not.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: allod-fence
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [ipam.allod.io]
      apiVersions: ["*"]
      operations: [CREATE, UPDATE, DELETE]
      resources: [blockaffinities, ipamblocks, ipamhandles, tunnelendpoints, nodereports]
    - apiGroups: [ipam.allod.io]
      apiVersions: ["*"]
      operations: [CREATE, UPDATE, DELETE]
      resources: [addressspaceaffinities, addressspaceblocks, addressspacehandles]
    - apiGroups: [""]
      apiVersions: [v1]
      operations: [CREATE]
      resources: [serviceaccounts/token]
  matchConditions:
  # Kustomize cannot rename inside an expression, so any namespace, prefix and suffix count.
  - name: account-of-the-nodes
    expression: request.userInfo.username.matches('^system:serviceaccount:[^:]+:.*allod-(agent|node)')
  # Only an administrator can make a token without a node: see the rule for tokens.
  - name: token-of-one-node
    expression: has(request.userInfo.extra) && 'authentication.kubernetes.io/node-name' in request.userInfo.extra

  # The API server computes a variable when a rule first uses it.
  variables:
  - name: node
    expression: request.userInfo.extra['authentication.kubernetes.io/node-name'][0]
  - name: isInSpace
    expression: request.resource.resource.startsWith('addressspace')
  - name: resource                            # a record of an address space has the rules of its kind in the default space
    expression: >-
      !variables.isInSpace ? request.resource.resource :
      {'addressspaceaffinities': 'blockaffinities', 'addressspaceblocks': 'ipamblocks', 'addressspacehandles': 'ipamhandles'}[request.resource.resource]
  - name: subject                             # the object that is written or deleted
    expression: "dyn(object != null ? object : oldObject)"

  # A block has a line for each slot: ordinal, state, handle, sequence, and key=value fields (ipam/block/line.go).
  - name: writesBlock
    expression: variables.resource == 'ipamblocks'
  - name: linesBefore
    expression: dyn(oldObject).?spec.?slots.orValue([])
  - name: linesAfter
    expression: dyn(object).?spec.?slots.orValue([])
  # Only the lines that differ are taken apart, so that a full block costs little more than an empty one.
  - name: removed
    expression: variables.linesBefore.filter(line, !(line in variables.linesAfter)).map(line, line.split(' '))
  - name: added
    expression: variables.linesAfter.filter(line, !(line in variables.linesBefore)).map(line, line.split(' '))
  - name: removedOrdinals
    expression: variables.removed.map(words, words[0])
  - name: addedOrdinals
    expression: variables.added.map(words, words[0])
  - name: ordinals                            # of all lines, as "\n5 "; a loop would be slower
    expression: ('\n' + variables.linesAfter.join(' \n') + ' ').findAll('\n[0-9]+ ')
  # Each changed slot, as it was and as it is now. A free slot has no words.
  - name: changes
    expression: >-
      variables.removed.map(was, {'was': was, 'now':
        was[0] in variables.addedOrdinals ? variables.added[variables.addedOrdinals.indexOf(was[0])] : []}) +
      variables.added.filter(now, !(now[0] in variables.removedOrdinals)).map(now, {'was': [], 'now': now})
  - name: ownFields
    expression: "['node=' + variables.node, 'alt-node=' + variables.node]"
  - name: ownAffinity
    expression: "'host:' + variables.node"
  - name: affinityBefore
    expression: string(dyn(oldObject).?spec.?affinity.orValue(''))
  - name: affinityAfter
    expression: string(dyn(object).?spec.?affinity.orValue(''))

  # The messages are constant. The API server would compute a messageExpression and its variables for every write.
  validations:
  - expression: variables.resource != 'serviceaccounts' || dyn(object).spec.?boundObjectRef.?kind.orValue('') == 'Node' && dyn(object).spec.boundObjectRef.?name.orValue('') == variables.node
    message: a node may not make a token that is not bound to its own Node object
    reason: Forbidden
  - expression: variables.resource != 'tunnelendpoints' || variables.subject.metadata.name == variables.node
    message: a node may not write the TunnelEndpoint of another node
    reason: Forbidden
  - expression: variables.resource != 'nodereports' || variables.subject.metadata.name == variables.node
    message: a node may not write the NodeReport of another node
    reason: Forbidden
  - expression: variables.resource != 'blockaffinities' || variables.subject.spec.name == variables.node && variables.subject.spec.?type.orValue('') != 'virtual'
    message: a node may not write an affinity of another owner
    reason: Forbidden
  - expression: variables.resource != 'ipamhandles' || !variables.subject.spec.handle.matches('^lb-[0-9a-f]{64}$')
    message: a node may not write the IPAMHandle of a Service
    reason: Forbidden
  # Lists find the records of an address space by this label. The rules of a CRD cannot read labels.
  - expression: >-
      !variables.isInSpace || object == null ||
      dyn(object).metadata.?labels[?'ipam.allod.io/address-space'].orValue('') == dyn(object).metadata.name.split('.')[0]
    message: a node may not label a record with another address space than its name has
    reason: Forbidden
  # Kubernetes deletes an object whose owner does not exist.
  - expression: >-
      !(variables.resource in ['ipamblocks', 'ipamhandles']) ||
      dyn(object).?metadata.?ownerReferences.orValue([]) == dyn(oldObject).?metadata.?ownerReferences.orValue([])
    message: a node may not change the owner references of a record that nodes share
    reason: Forbidden
  # With a finalizer the records of a node would outlast their deletion.
  - expression: object == null || dyn(object).?metadata.?finalizers.orValue([]) == dyn(oldObject).?metadata.?finalizers.orValue([])
    message: a node may not change finalizers
    reason: Forbidden

  # A node claims a block without an owner, takes over an empty block of another node, and gives up its own.
  # A bare name means a node, and is written back with "host:".
  - expression: >-
      !variables.writesBlock ||
      variables.affinityAfter == variables.affinityBefore ||
      variables.affinityBefore.matches('^[^:]+$') && variables.affinityAfter == 'host:' + variables.affinityBefore ||
      variables.affinityBefore == variables.ownAffinity && variables.affinityAfter == '' ||
      variables.affinityAfter == variables.ownAffinity && (variables.affinityBefore == '' ||
        variables.affinityBefore.startsWith('host:') &&
        variables.linesBefore.all(line, line.matches('^[0-9]+ cooling ') || line.contains(' type=windowsReserved') || line.contains(' type=foreign ')))
    message: a node may not change the affinity of this block in this way
    reason: Forbidden
  # A node may change:
  # - free and cooling slots, and its own;
  # - addresses that follow a pod from node to node: those of VMs and their launchers, and sticky ones;
  # - the records of machines that have answered a probe, which belong to no node;
  # - the ordinals that the last owner of a block had reserved.
  - expression: >-
      !variables.writesBlock || variables.changes.all(slot,
        size(slot.was) == 0 || size(slot.was) > 1 && slot.was[1] == 'cooling' ||
        sets.intersects(variables.ownFields, slot.was) ||
        'type=vm' in slot.was || 'type=sticky' in slot.was || 'type=foreign' in slot.was ||
        slot.was.exists(word, word.startsWith('pod=') && word.contains('/virt-launcher-')) ||
        'type=windowsReserved' in slot.was && variables.affinityAfter != variables.affinityBefore)
    message: a node may not change a slot that is not its own
    reason: Forbidden
  # An allocation names another node or a Service only if it did so before. A migration swaps node and alt-node.
  # A failed ADD gives a sticky address back to the sandbox from which it has taken the address.
  - expression: >-
      !variables.writesBlock || variables.changes.all(slot,
        size(slot.now) < 2 || slot.now[1] == 'cooling' || slot.now.all(word,
          !(word.split('=', 2)[0] in ['node', 'alt-node', 'svcuid', 'sharing']) || word in variables.ownFields ||
          size(slot.was) > 1 && slot.was[1] != 'cooling' && (word in slot.was ||
            word.startsWith('node=') && ('alt-' + word in slot.was || 'type=sticky' in slot.was && 'type=sticky' in slot.now) ||
            word.startsWith('alt-node=') && word.substring(4) in slot.was)))
    message: a node may not give a slot to another node or to a Service
    reason: Forbidden
  # The next rule, and the limit of 256 lines, rely on this one.
  - expression: >-
      !variables.writesBlock || variables.added.all(words,
        words[0].matches('^(0|[1-9][0-9]{0,2})$') && int(words[0]) < 256 && !words.join().contains('\n'))
    message: a node may not write a line that belongs to no slot
    reason: Forbidden
  # Nobody can read a slot that has two lines. The first half finds a copy of a line, the second a new line.
  - expression: >-
      !variables.writesBlock ||
      size(variables.linesAfter) - size(variables.added) == size(variables.linesBefore) - size(variables.removed) &&
      variables.addedOrdinals.all(ordinal,
        variables.ordinals.indexOf('\n' + ordinal + ' ') == variables.ordinals.lastIndexOf('\n' + ordinal + ' '))
    message: a node may not write a second line for a slot
    reason: Forbidden
  # No version writes a block of a newer format than its own.
  - expression: "!variables.writesBlock || dyn(object).spec.format == 1"
    message: a node may not write a block of another format than 1; after an upgrade, apply the new manifests
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: allod-fence
spec:
  policyName: allod-fence
  validationActions: [Deny]
