# Compiled from portolan-access.txt. Edit that file, and run: portolan policy compile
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
    # edge/proxy → shop/web:8080: 13890 connections from 2026-12-01 to 2026-12-15 [review cd313370]
    #   taken in bulk
    - from:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: edge}}
          podSelector: {matchLabels: {app: proxy}}
      ports: [{port: 8080, protocol: TCP}] # rule 0a6a
  egress:
    # cluster DNS
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}
          podSelector: {matchLabels: {k8s-app: kube-dns}}
      ports: [{port: 53, protocol: TCP}, {port: 53, protocol: UDP}] # rule c4b6
    # shop/web → shop/api:8080: 6420 connections from 2026-12-01 to 2026-12-15 [review 52139ab5]
    #   taken in bulk
    - to:
        - podSelector: {matchLabels: {app: api}}
      ports: [{port: 8080, protocol: TCP}] # rule bc68
    # shop/web → shop/db:5432: 6 connections on 2026-12-13 [review febf6d34] reason: incident 7
    - to:
        - podSelector: {matchLabels: {app: db}}
      ports: [{port: 5432, protocol: TCP}] # rule 0095
