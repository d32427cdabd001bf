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
    # edge/proxy → linkerd/linkerd-destination:8086: not recorded; needed by its Linkerd proxy [review 8734ba64] taken in bulk
    # edge/proxy → linkerd/linkerd-destination:8090: not recorded; needed by its Linkerd proxy [review 5a7b9514] taken in bulk
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: linkerd}}
          podSelector: {matchLabels: {linkerd.io/control-plane-component: destination}}
      ports: [{port: 8086, protocol: TCP}, {port: 8090, protocol: TCP}] # rule 0a23
    # edge/proxy → linkerd/linkerd-identity:8080: not recorded; needed by its Linkerd proxy [review f0bbe707] taken in bulk
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: linkerd}}
          podSelector: {matchLabels: {linkerd.io/control-plane-component: identity}}
      ports: [{port: 8080, protocol: TCP}] # rule ddf9
    # edge/proxy → shop/web:4143: 400 connections from 2026-10-05 to 2026-10-14 [review 969ced11] taken in bulk
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: shop}}
          podSelector: {matchLabels: {app: web}}
      ports: [{port: 4143, protocol: TCP}] # rule a4b8
