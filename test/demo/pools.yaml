apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata: { name: demo-v4 }
spec: { cidr: 10.64.0.0/24, gateway: 10.64.0.1 }
---
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata: { name: demo-v6 }
spec: { cidr: "fd00:64::/120", gateway: "fd00:64::1" }
