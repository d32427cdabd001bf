apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: web-deployment
  namespace: shop
  labels: {app.kubernetes.io/managed-by: portolan}
  annotations: {portolan.dev/workload: Deployment/web}
spec:
  podSelector: {matchLabels: {app: web}}
  policyTypes: [Ingress, Egress]
  ingress:
    - from:
        # edge/proxy → shop/web:8080: 400 connections from 2026-10-05 to 2026-10-14 [review cd313370] taken in bulk
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: edge}}
          podSelector: {matchLabels: {app: proxy}}
        # stated: shop/scraper -> shop/web:8080 [review 4538b972] reason: metrics
        - podSelector: {matchLabels: {app: scraper}}
      ports: [{port: 8080, protocol: TCP}] # rule 8cba
  egress:
    # shop/web → istio-system/istiod:15012: not recorded; needed by its Istio sidecar [review 6a14d8b5] taken in bulk
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: istio-system}}
          podSelector: {matchLabels: {app: istiod}}
      ports: [{port: 15012, protocol: TCP}] # rule b8c4
    # cluster DNS
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}
          podSelector: {matchLabels: {k8s-app: kube-dns}}
      ports: [{port: 53, protocol: TCP}, {port: 53, protocol: UDP}] # rule c4b6
    # shop/web → shop/db:9187: 40 connections on 2026-10-13 [review 16b5527c] reason: incident 4711
    - to:
        - podSelector: {matchLabels: {app: db}}
      ports: [{port: 9187, protocol: TCP}] # rule 0baf
    # shop/web → shop/api:8080: 400 connections from 2026-10-05 to 2026-10-14 [review 52139ab5] taken in bulk
    - to:
        - podSelector: {matchLabels: {role: reader}}
      ports: [{port: 8080, protocol: TCP}] # rule 1f3a
