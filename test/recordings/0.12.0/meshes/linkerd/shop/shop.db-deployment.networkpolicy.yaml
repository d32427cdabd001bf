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
    - from:
        # shop/web → shop/db:4143: 40 connections on 2026-10-13 [review 4be853a6] reason: incident 4711
        - podSelector: {matchLabels: {app: web}}
        # shop/api → shop/db:4143: 400 connections from 2026-10-05 to 2026-10-14; declared by DB_URL of Deployment shop/api [review ca3728f3] taken in bulk
        # shop/scraper → shop/db:4143: 400 connections from 2026-10-05 to 2026-10-14 [review d1e324f6] taken in bulk
        - podSelector: {matchLabels: {role: reader}}
      ports: [{port: 4143, protocol: TCP}] # rule 2a1a
  egress:
    # cluster DNS
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}
          podSelector: {matchLabels: {k8s-app: kube-dns}}
      ports: [{port: 53, protocol: TCP}, {port: 53, protocol: UDP}] # rule c4b6
    # shop/db → linkerd/linkerd-destination:8086: not recorded; needed by its Linkerd proxy [review 192f9afc] taken in bulk
    # shop/db → linkerd/linkerd-destination:8090: not recorded; needed by its Linkerd proxy [review a96bbbc0] taken in bulk
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: linkerd}}
          podSelector: {matchLabels: {linkerd.io/control-plane-component: destination}}
      ports: [{port: 8086, protocol: TCP}, {port: 8090, protocol: TCP}] # rule 0a23
    # shop/db → linkerd/linkerd-identity:8080: not recorded; needed by its Linkerd proxy [review dea39927] taken in bulk
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: linkerd}}
          podSelector: {matchLabels: {linkerd.io/control-plane-component: identity}}
      ports: [{port: 8080, protocol: TCP}] # rule ddf9
