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
    # edge/proxy → istio-system/istiod:15012: not recorded; needed by its Istio sidecar [review 321052a3] taken in bulk
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: istio-system}}
          podSelector: {matchLabels: {app: istiod}}
      ports: [{port: 15012, protocol: TCP}] # rule b8c4
    # cluster DNS
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}
          podSelector: {matchLabels: {k8s-app: kube-dns}}
      ports: [{port: 53, protocol: TCP}, {port: 53, protocol: UDP}] # rule c4b6
    # edge/proxy → shop/web:8080: 400 connections from 2026-10-05 to 2026-10-14 [review cd313370] taken in bulk
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: shop}}
          podSelector: {matchLabels: {app: web}}
      ports: [{port: 8080, protocol: TCP}] # rule 3a7f
