apiVersion: v1
kind: ConfigMap
metadata:
  name: allod-enforcer-always
  namespace: kube-system
  labels: { app.kubernetes.io/name: allod }
data:
  ALLOD_ENFORCE: "true"
