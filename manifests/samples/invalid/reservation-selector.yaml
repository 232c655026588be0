# Rule: a selector has the syntax of Kubernetes
# API server: separate requirements with commas
apiVersion: ipam.allod.io/v1alpha1
kind: IPReservation
metadata:
  name: sample
spec:
  hosts: [{ mac: "02:00:00:00:10:21", addresses: [192.0.2.21] }]
  namespaceSelector: team=a && tier=db
