apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: db-statefulset
  namespace: shop
  labels: {app.kubernetes.io/managed-by: portolan}
  annotations: {portolan.dev/workload: StatefulSet/db}
spec:
  podSelector: {matchLabels: {app: db}}
  policyTypes: [Ingress]
  ingress:
    # shop/web → shop/db:5432: 1260 connections from 2026-11-02 to 2026-11-22 [review febf6d34] taken in bulk
    - from:
        - podSelector: {matchLabels: {app: web}}
      ports: [{port: 5432, protocol: TCP}] # rule 6377
