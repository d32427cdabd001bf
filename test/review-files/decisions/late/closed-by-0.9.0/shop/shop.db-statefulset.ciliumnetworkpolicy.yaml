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
    - fromEndpoints:
        # reports/viewer → shop/db:5432: 600 connections from 2026-12-16 to 2026-12-30 [review cbad28dd] taken in bulk
        - {matchLabels: {'k8s:app': viewer, 'k8s:io.kubernetes.pod.namespace': reports}}
        # shop/api → shop/db:5432: 840 connections from 2026-12-10 to 2026-12-30 [review fa3298a3] taken in bulk
        - {matchLabels: {'k8s:app': api}}
      toPorts: [{ports: [{port: '5432', protocol: TCP}]}] # rule bbc6
