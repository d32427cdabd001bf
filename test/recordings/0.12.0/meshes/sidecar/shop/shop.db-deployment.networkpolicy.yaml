apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: db-deployment
  namespace: shop
  labels: {app.kubernetes.io/managed-by: portolan}
  annotations: {portolan.dev/workload: Deployment/db}
spec:
  podSelector: {matchLabels: {app: db}}
  policyTypes: [Ingress, Egress]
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
  egress:
    # shop/db → istio-system/istiod:15012: not recorded; needed by its Istio sidecar [review e0568a60] taken in bulk
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: istio-system}}
          podSelector: {matchLabels: {app: istiod}}
      ports: [{port: 15012, protocol: TCP}] # rule b8c4
    # cluster DNS
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}
          podSelector: {matchLabels: {k8s-app: kube-dns}}
      ports: [{port: 53, protocol: TCP}, {port: 53, protocol: UDP}] # rule c4b6
