apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: db-deployment
  namespace: shop
  labels: {app.kubernetes.io/managed-by: portolan}
  annotations: {portolan.dev/workload: Deployment/db}
spec:
  podSelector: {matchLabels: {app: db}}
  policyTypes: [Ingress]
  ingress:
    # shop/web → shop/db:9187: 40 connections on 2026-10-13 [review 16b5527c] reason: incident 4711
    - from:
        - podSelector: {matchLabels: {app: web}}
      ports: [{port: 9187, protocol: TCP}] # rule 70c1
    # shop/api → shop/db:5432: 400 connections from 2026-10-05 to 2026-10-14; declared by DB_URL of Deployment shop/api [review 57743d4f] taken in bulk
    # shop/scraper → shop/db:9187: 400 connections from 2026-10-05 to 2026-10-14 [review 76e5693b] taken in bulk
    - from:
        - podSelector: {matchLabels: {role: reader}}
      ports: [{port: 5432, protocol: TCP}, {port: 9187, protocol: TCP}] # rule 2754
