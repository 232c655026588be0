# Only the VMs and pods of the selected namespaces get the IPs of the hosts.
apiVersion: ipam.allod.io/v1alpha1
kind: IPReservation
metadata:
  name: team-a
spec:
  hosts: [{ name: db, mac: "02:00:00:00:10:21", addresses: [192.0.2.21] }]
  namespaceSelector: team=a
