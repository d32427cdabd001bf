apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: api-deployment
  namespace: shop
  labels: {app.kubernetes.io/managed-by: portolan}
  annotations: {portolan.dev/workload: Deployment/api}
spec:
  podSelector: {matchLabels: {app: api}}
  policyTypes: [Egress]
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
