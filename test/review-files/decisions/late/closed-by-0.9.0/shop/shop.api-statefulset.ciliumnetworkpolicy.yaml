apiVersion: cilium.io/v2
kind: CiliumNetworkPolicy
metadata:
  name: api-statefulset
  namespace: shop
  labels: {app.kubernetes.io/managed-by: portolan}
  annotations: {portolan.dev/workload: StatefulSet/api}
spec:
  endpointSelector: {matchLabels: {'k8s:app': api}}
  ingress:
    # shop/web → shop/api:8080: 840 connections from 2026-12-10 to 2026-12-30 [review 45c6b920] taken in bulk
    - fromEndpoints:
        - {matchLabels: {'k8s:app': web}}
      toPorts: [{ports: [{port: '8080', protocol: TCP}]}] # rule 6c29
  egress:
    # cluster DNS
    - toEndpoints:
        - {matchLabels: {'k8s:k8s-app': kube-dns, 'k8s:io.kubernetes.pod.namespace': kube-system}}
      toPorts: [{ports: [{port: '53', protocol: TCP}, {port: '53', protocol: UDP}]}] # rule 8d72
    # shop/api → shop/db:5432: 840 connections from 2026-12-10 to 2026-12-30 [review fa3298a3] taken in bulk
    - toEndpoints:
        - {matchLabels: {'k8s:app': db}}
      toPorts: [{ports: [{port: '5432', protocol: TCP}]}] # rule ac09
