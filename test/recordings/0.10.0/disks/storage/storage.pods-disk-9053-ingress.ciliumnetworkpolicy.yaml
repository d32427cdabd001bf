apiVersion: cilium.io/v2
kind: CiliumNetworkPolicy
metadata:
  name: pods-disk-9053-ingress
  namespace: storage
  labels: {app.kubernetes.io/managed-by: portolan}
  annotations: {portolan.dev/pods: app=disk}
spec:
  endpointSelector: {matchLabels: {'k8s:app': disk}}
  ingress:
    # node node-1,node-2 — labels cannot match host traffic
    # the nodes → storage/disk-0:6800: 6000 connections from 2026-12-15 to 2026-12-29 [review 37c96fca] taken in bulk
    # the nodes → storage/disk-1:6800: 6000 connections from 2026-12-15 to 2026-12-29 [review 760702d5] taken in bulk
    # the nodes → storage/disk-2:6800: 6000 connections from 2026-12-15 to 2026-12-29 [review 4aaa2adb] taken in bulk
    - fromEntities: [host, remote-node]
      toPorts: [{ports: [{port: '6800', protocol: TCP}]}] # rule 8396
    # storage/provisioner → storage/disk-0:6800: 3000 connections from 2026-12-15 to 2026-12-29 [review 3a58bbe4] taken in bulk
    # storage/provisioner → storage/disk-1:6800: 3000 connections from 2026-12-15 to 2026-12-29 [review fbcddd1a] taken in bulk
    # storage/provisioner → storage/disk-2:6800: 3000 connections from 2026-12-15 to 2026-12-29 [review 1ce69329] taken in bulk
    - fromEndpoints:
        - {matchLabels: {'k8s:app': provisioner}}
      toPorts: [{ports: [{port: '6800', protocol: TCP}]}] # rule 5079
