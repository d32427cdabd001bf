apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: proxy-deployment
  namespace: edge
  labels: {app.kubernetes.io/managed-by: portolan}
  annotations: {portolan.dev/workload: Deployment/proxy}
spec:
  podSelector: {matchLabels: {app: proxy}}
  policyTypes: [Egress]
  egress:
    # cluster DNS
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}
          podSelector: {matchLabels: {k8s-app: kube-dns}}
      ports: [{port: 53, protocol: TCP}, {port: 53, protocol: UDP}] # rule c4b6
    # edge/proxy → shop/db:9187: 40 connections on 2026-10-13 [review ceb4a4ae] reason: incident 4711
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: shop}}
          podSelector: {matchLabels: {app: db}}
      ports: [{port: 9187, protocol: TCP}] # rule 74a1
    # edge/proxy → shop/web:8080: 400 connections from 2026-10-05 to 2026-10-14 [review cd313370] taken in bulk
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: shop}}
          podSelector: {matchLabels: {app: web}}
      ports: [{port: 8080, protocol: TCP}] # rule 3a7f
