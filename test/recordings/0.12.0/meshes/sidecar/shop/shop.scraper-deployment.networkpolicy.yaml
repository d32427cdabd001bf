apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: scraper-deployment
  namespace: shop
  labels: {app.kubernetes.io/managed-by: portolan}
  annotations: {portolan.dev/workload: Deployment/scraper}
spec:
  podSelector: {matchLabels: {app: scraper}}
  policyTypes: [Egress]
  egress:
    # cluster DNS
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}
          podSelector: {matchLabels: {k8s-app: kube-dns}}
      ports: [{port: 53, protocol: TCP}, {port: 53, protocol: UDP}] # rule c4b6
    # stated: shop/scraper -> shop/web:8080 [review 4538b972] reason: metrics
    - to:
        - podSelector: {matchLabels: {app: web}}
      ports: [{port: 8080, protocol: TCP}] # rule 95b7
