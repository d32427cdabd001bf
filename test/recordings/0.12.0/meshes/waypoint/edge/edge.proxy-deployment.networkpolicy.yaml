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
    # edge/proxy → shop/waypoint:15008: 400 connections from 2026-10-05 to 2026-10-14 [review 33001ba5] taken in bulk
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: shop}}
          podSelector: {matchLabels: {gateway.networking.k8s.io/gateway-name: waypoint}}
      ports: [{port: 15008, protocol: TCP}] # rule fc31
