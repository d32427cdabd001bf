apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: pods-reader-43a9-egress
  namespace: shop
  labels: {app.kubernetes.io/managed-by: portolan}
  annotations: {portolan.dev/pods: role=reader}
spec:
  podSelector: {matchLabels: {role: reader}}
  policyTypes: [Egress]
  egress:
    # shop/api → linkerd/linkerd-destination:8086: not recorded; needed by its Linkerd proxy [review 7dbde903] taken in bulk
    # shop/api → linkerd/linkerd-destination:8090: not recorded; needed by its Linkerd proxy [review d5c8734f] taken in bulk
    # shop/scraper → linkerd/linkerd-destination:8086: not recorded; needed by its Linkerd proxy [review 9d52f03d] taken in bulk
    # shop/scraper → linkerd/linkerd-destination:8090: not recorded; needed by its Linkerd proxy [review d92b18e6] taken in bulk
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: linkerd}}
          podSelector: {matchLabels: {linkerd.io/control-plane-component: destination}}
      ports: [{port: 8086, protocol: TCP}, {port: 8090, protocol: TCP}] # rule 0a23
    # shop/api → linkerd/linkerd-identity:8080: not recorded; needed by its Linkerd proxy [review 902c4575] taken in bulk
    # shop/scraper → linkerd/linkerd-identity:8080: not recorded; needed by its Linkerd proxy [review 14adadeb] taken in bulk
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: linkerd}}
          podSelector: {matchLabels: {linkerd.io/control-plane-component: identity}}
      ports: [{port: 8080, protocol: TCP}] # rule ddf9
    # shop/api → shop/db:4143: 400 connections from 2026-10-05 to 2026-10-14; declared by DB_URL of Deployment shop/api [review ca3728f3] taken in bulk
    # shop/scraper → shop/db:4143: 400 connections from 2026-10-05 to 2026-10-14 [review d1e324f6] taken in bulk
    - to:
        - podSelector: {matchLabels: {app: db}}
      ports: [{port: 4143, protocol: TCP}] # rule 395e
