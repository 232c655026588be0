# A pod network for a new cluster: pods reach other nodes through a VXLAN tunnel, and the outside with their node's
# address (docs/networking.md). Apply this file after the kustomization, which has the CRDs.
#
# Choose a range that your nodes, your Services and the rest of your network do not use. Change both addresses.
# If your own network routes the pods' addresses, apply samples/pools.yaml instead.
apiVersion: ipam.allod.io/v1alpha1
kind: IPAMConfiguration
metadata:
  name: default
  # Argo CD and Flux must not delete these objects while pods use them (docs/distributions.md#argo-cd-and-flux).
  annotations: { argocd.argoproj.io/sync-options: "Prune=false,Delete=false", kustomize.toolkit.fluxcd.io/prune: disabled }
spec: { nodeNetwork: Enabled }
---
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata:
  name: default-v4
  annotations: { argocd.argoproj.io/sync-options: "Prune=false,Delete=false", kustomize.toolkit.fluxcd.io/prune: disabled }
spec:
  cidr: 10.64.0.0/16
  gateway: 10.64.0.1
  podNetwork: true
  vxlanMode: Always
  natOutgoing: true
