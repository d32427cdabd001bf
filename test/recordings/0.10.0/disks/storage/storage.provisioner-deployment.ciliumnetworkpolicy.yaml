apiVersion: cilium.io/v2
kind: CiliumNetworkPolicy
metadata:
  name: provisioner-deployment
  namespace: storage
  labels: {app.kubernetes.io/managed-by: portolan}
  annotations: {portolan.dev/workload: Deployment/provisioner}
spec:
  endpointSelector: {matchLabels: {'k8s:app': provisioner}}
  egress:
    # cluster DNS
    - toEndpoints:
        - {matchLabels: {'k8s:k8s-app': kube-dns, 'k8s:io.kubernetes.pod.namespace': kube-system}}
      toPorts: [{ports: [{port: '53', protocol: TCP}, {port: '53', protocol: UDP}]}] # rule 8d72
    # storage/provisioner → storage/disk-0:6800: 3000 connections from 2026-12-15 to 2026-12-29 [review 3a58bbe4] taken in bulk
    # storage/provisioner → storage/disk-1:6800: 3000 connections from 2026-12-15 to 2026-12-29 [review fbcddd1a] taken in bulk
    # storage/provisioner → storage/disk-2:6800: 3000 connections from 2026-12-15 to 2026-12-29 [review 1ce69329] taken in bulk
    - toEndpoints:
        - {matchLabels: {'k8s:app': disk}}
      toPorts: [{ports: [{port: '6800', protocol: TCP}]}] # rule 9094
