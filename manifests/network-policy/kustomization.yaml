# The enforcer of NetworkPolicies (docs/network-policy.md). It is optional. Add it to your overlay, so
# that it gets the same namespace and image as the rest of Allod:
#
#   resources: [../manifests, ../manifests/network-policy]
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [rbac.yaml, daemonset.yaml]
