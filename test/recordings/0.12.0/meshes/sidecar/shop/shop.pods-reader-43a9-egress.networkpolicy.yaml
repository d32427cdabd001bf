apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: pods-reader-43a9-egress
  namespace: shop
  labels: {app.kubernetes.io/managed-by: portolan}
  annotations: {portolan.dev/pods: role=reader}
spec:
  podSelector: {matchLabels: {role: reader}}
  policyTypes: [Egress]
  egress:
    # shop/api → istio-system/istiod:15012: not recorded; needed by its Istio sidecar [review 6212fbaf] taken in bulk
    # shop/scraper → istio-system/istiod:15012: not recorded; needed by its Istio sidecar [review fc73dbe8] taken in bulk
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: istio-system}}
          podSelector: {matchLabels: {app: istiod}}
      ports: [{port: 15012, protocol: TCP}] # rule b8c4
    # shop/api → shop/db:5432: 400 connections from 2026-10-05 to 2026-10-14; declared by DB_URL of Deployment shop/api [review 57743d4f] taken in bulk
    # shop/scraper → shop/db:9187: 400 connections from 2026-10-05 to 2026-10-14 [review 76e5693b] taken in bulk
    - to:
        - podSelector: {matchLabels: {app: db}}
      ports: [{port: 5432, protocol: TCP}, {port: 9187, protocol: TCP}] # rule fd48
