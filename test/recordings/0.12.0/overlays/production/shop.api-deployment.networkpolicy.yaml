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
    # shop/web → shop/api:8080: 400 connections from 2026-10-05 to 2026-10-14 [review 52139ab5] taken in bulk
    - from:
        - podSelector: {matchLabels: {app: web}}
      ports: [{port: 8080, protocol: TCP}] # rule 9de7
  egress:
    # stated: shop/api -> 10.50.0.0/24:443 [review c59f3176] reason: partner
    - to:
        - ipBlock: {cidr: 10.50.0.0/24}
      ports: [{port: 443, protocol: TCP}] # rule e61a
    # cluster DNS
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}
          podSelector: {matchLabels: {k8s-app: kube-dns}}
      ports: [{port: 53, protocol: TCP}, {port: 53, protocol: UDP}] # rule c4b6
    # shop/api → shop/db:5432: 400 connections from 2026-10-05 to 2026-10-14; declared by DB_URL of Deployment shop/api [review 57743d4f] taken in bulk
    - to:
        - podSelector: {matchLabels: {app: db}}
      ports: [{port: 5432, protocol: TCP}] # rule 0095
