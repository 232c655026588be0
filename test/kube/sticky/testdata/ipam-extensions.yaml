# What kubevirt/ipam-extensions 0.6 makes for a VM whose network "storage" is the NetworkAttachmentDefinition
# infra/lan, with "allowPersistentIPs": true. Written after its source code, not recorded from a cluster.
# ${VM} and ${UID} stand for the name and the UID of the VirtualMachine.

# Its controller creates the claim. It removes the finalizer when the VM is deleted and the instance is gone.
claim:
  apiVersion: k8s.cni.cncf.io/v1alpha1
  kind: IPAMClaim
  metadata:
    name: ${VM}.storage
    namespace: default
    labels: {kubevirt.io/vm: "${VM}"}
    finalizers: [kubevirt.io/persistent-ipam]
    ownerReferences:
    - {apiVersion: kubevirt.io/v1, kind: VirtualMachine, name: "${VM}", uid: "${UID}", controller: true, blockOwnerDeletion: true}
  spec: {network: lan, interface: ""}

# Its webhook adds the reference to the annotation of each launcher. KubeVirt names the interface after the
# SHA-256 of "storage".
annotations:
  k8s.v1.cni.cncf.io/networks: '[{"name":"lan","namespace":"infra","interface":"pod49a25f9feef","ipam-claim-reference":"${VM}.storage"}]'
interface: pod49a25f9feef
