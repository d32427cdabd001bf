apiVersion: cilium.io/v2
kind: CiliumNetworkPolicy
metadata:
  name: db-statefulset
  namespace: shop
  labels: {app.kubernetes.io/managed-by: portolan}
  annotations: {portolan.dev/workload: StatefulSet/db}
spec:
  endpointSelector: {matchLabels: {'k8s:app': db}}
  ingress:
    # shop/web → shop/db:5432: 1260 connections from 2026-11-02 to 2026-11-22 [review febf6d34] taken in bulk
    - fromEndpoints:
        - {matchLabels: {'k8s:app': web}}
      toPorts: [{ports: [{port: '5432', protocol: TCP}]}] # rule 065c
