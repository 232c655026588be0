# Serves metrics on the node's own address. Prometheus can reach this address, and so can all pods.
apiVersion: apps/v1
kind: DaemonSet
metadata: { name: allod-agent, namespace: kube-system }
spec:
  template:
    spec:
      containers:
      - name: agent
        ports: [{ name: metrics, containerPort: 12464 }]
        env:
        - name: HOST_IP
          valueFrom: { fieldRef: { fieldPath: status.hostIP } }
        - name: ALLOD_HTTP_ADDRESS
          value: "[$(HOST_IP)]:12464"
        readinessProbe: { httpGet: { host: null } }
        # After the node has got a new IP, only a new process listens on it. By then the old one has moved the tunnel.
        livenessProbe: { httpGet: { port: 12464, path: /healthz }, timeoutSeconds: 5, periodSeconds: 10, failureThreshold: 6 }
