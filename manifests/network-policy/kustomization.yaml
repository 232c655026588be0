# Keeps the enforcer of NetworkPolicies active while no policy exists, like the Helm value networkPolicy.enabled=true
# (docs/network-policy.md). Add it to your overlay:
#
#   resources: [../manifests, ../manifests/network-policy]
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [always.yaml]
