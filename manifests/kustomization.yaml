# All of Allod: kubectl apply -k manifests. Set the image in an overlay of your own
# (docs/install.md). A pool is a second step, because its CRD must exist first: default-pool.yaml.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- crds/ipam.allod.io_addressspaceaffinities.yaml
- crds/ipam.allod.io_addressspaceblocks.yaml
- crds/ipam.allod.io_addressspacehandles.yaml
- crds/ipam.allod.io_blockaffinities.yaml
- crds/ipam.allod.io_ipamblocks.yaml
- crds/ipam.allod.io_ipamconfigurations.yaml
- crds/ipam.allod.io_ipamhandles.yaml
- crds/ipam.allod.io_ippools.yaml
- crds/ipam.allod.io_ipreservations.yaml
- crds/ipam.allod.io_nodereports.yaml
- crds/ipam.allod.io_tunnelendpoints.yaml
- rbac/agent.yaml
- rbac/collector.yaml
- rbac/fence.yaml
- rbac/node.yaml
- rbac/operator.yaml
- rbac/tenant.yaml
- rbac/troubleshooter.yaml
- rbac/viewer.yaml
- protect-blocks.yaml
- protect-fields.yaml
- daemonset.yaml
- collector.yaml
- enforcer/rbac.yaml
- enforcer/daemonset.yaml
configurations: [renames.yaml]
