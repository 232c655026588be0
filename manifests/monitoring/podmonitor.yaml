apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: allod
  namespace: kube-system
  labels: { app.kubernetes.io/name: allod }
spec:
  selector:
    matchLabels: { app.kubernetes.io/name: allod }
  podMetricsEndpoints:
  - port: metrics
    relabelings:
    # Only agents get the label "node". The collector's metrics have their own label of that name.
    - action: replace
      sourceLabels: [__meta_kubernetes_pod_label_app_kubernetes_io_component, __meta_kubernetes_pod_node_name]
      regex: node;(.+)
      targetLabel: node
