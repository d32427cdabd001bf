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
    # edge/proxy → shop/web:4143: 400 connections from 2026-10-05 to 2026-10-14 [review 969ced11] taken in bulk
    - from:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: edge}}
          podSelector: {matchLabels: {app: proxy}}
      ports: [{port: 4143, protocol: TCP}] # rule f032
    # stated: shop/scraper -> shop/web:8080 [review 4538b972] reason: metrics
    - from:
        - podSelector: {matchLabels: {app: scraper}}
      ports: [{port: 4143, protocol: TCP}, {port: 8080, protocol: TCP}] # rule b12d
  egress:
    # cluster DNS
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}
          podSelector: {matchLabels: {k8s-app: kube-dns}}
      ports: [{port: 53, protocol: TCP}, {port: 53, protocol: UDP}] # rule c4b6
    # shop/web → linkerd/linkerd-destination:8086: not recorded; needed by its Linkerd proxy [review 951c1f51] taken in bulk
    # shop/web → linkerd/linkerd-destination:8090: not recorded; needed by its Linkerd proxy [review 1473ab2f] taken in bulk
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: linkerd}}
          podSelector: {matchLabels: {linkerd.io/control-plane-component: destination}}
      ports: [{port: 8086, protocol: TCP}, {port: 8090, protocol: TCP}] # rule 0a23
    # shop/web → linkerd/linkerd-identity:8080: not recorded; needed by its Linkerd proxy [review e1485995] taken in bulk
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: linkerd}}
          podSelector: {matchLabels: {linkerd.io/control-plane-component: identity}}
      ports: [{port: 8080, protocol: TCP}] # rule ddf9
    - to:
        # shop/web → shop/db:4143: 40 connections on 2026-10-13 [review 4be853a6] reason: incident 4711
        - podSelector: {matchLabels: {app: db}}
        # shop/web → shop/api:4143: 400 connections from 2026-10-05 to 2026-10-14 [review f2c15e25] taken in bulk
        - podSelector: {matchLabels: {role: reader}}
      ports: [{port: 4143, protocol: TCP}] # rule d401
