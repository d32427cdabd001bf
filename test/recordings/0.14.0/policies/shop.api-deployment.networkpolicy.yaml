# Compiled from portolan-access.txt. Edit that file, and run: portolan policy compile
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: api-deployment
  namespace: shop
  labels: {app.kubernetes.io/managed-by: portolan}
  annotations: {portolan.dev/workload: Deployment/api}
spec:
  podSelector: {matchLabels: {app: api}}
  policyTypes: [Ingress, Egress]
  ingress:
    # shop/web → shop/api:8080: 6420 connections from 2026-12-01 to 2026-12-15 [review 52139ab5]
    #   taken in bulk
    - from:
        - podSelector: {matchLabels: {app: web}}
      ports: [{port: 8080, protocol: TCP}] # rule 9de7
  egress:
    # cluster DNS
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}
          podSelector: {matchLabels: {k8s-app: kube-dns}}
      ports: [{port: 53, protocol: TCP}, {port: 53, protocol: UDP}] # rule c4b6
    # shop/api → shop/db:5432: 943 connections from 2026-12-01 to 2026-12-15; declared by DB_ADDR of
    #   Deployment shop/api [review d04fb113] taken in bulk
    - to:
        - podSelector: {matchLabels: {app: db}}
      ports: [{port: 5432, protocol: TCP}] # rule 0095
