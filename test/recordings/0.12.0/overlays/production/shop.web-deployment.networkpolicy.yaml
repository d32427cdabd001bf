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
    # cluster DNS
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}
          podSelector: {matchLabels: {k8s-app: kube-dns}}
      ports: [{port: 53, protocol: TCP}, {port: 53, protocol: UDP}] # rule c4b6
    # shop/web → shop/api:8080: 400 connections from 2026-10-05 to 2026-10-14 [review 52139ab5] taken in bulk
    - to:
        - podSelector: {matchLabels: {app: api}}
      ports: [{port: 8080, protocol: TCP}] # rule bc68
