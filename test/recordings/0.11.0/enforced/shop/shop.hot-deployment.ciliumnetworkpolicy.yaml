apiVersion: cilium.io/v2
kind: CiliumNetworkPolicy
metadata:
  name: hot-deployment
  namespace: shop
  labels: {app.kubernetes.io/managed-by: portolan}
  annotations: {portolan.dev/workload: Deployment/hot}
spec:
  endpointSelector: {matchLabels: {'k8s:app': hot, 'k8s:role': search}}
  ingress:
    # shop/web → shop/hot:9200: 1260 connections from 2026-11-02 to 2026-11-22 [review 80e232cb] taken in bulk
    - fromEndpoints:
        - {matchLabels: {'k8s:app': web}}
      toPorts: [{ports: [{port: '9200', protocol: TCP}]}] # rule 7e6d
  egress:
    # shop/hot → 10.30.0.5:8200: 1260 connections from 2026-11-02 to 2026-11-22 [review c6396c9f] taken in bulk
    - toCIDR: [10.30.0.5/32]
      toPorts: [{ports: [{port: '8200', protocol: TCP}]}] # rule 6c09
    # cluster DNS
    - toEndpoints:
        - {matchLabels: {'k8s:k8s-app': kube-dns, 'k8s:io.kubernetes.pod.namespace': kube-system}}
      toPorts: [{ports: [{port: '53', protocol: TCP}, {port: '53', protocol: UDP}]}] # rule 8d72
    # shop/hot → shop/db:5432: 1260 connections from 2026-11-02 to 2026-11-22 [review b1aaefc1] taken in bulk
    - toEndpoints:
        - {matchLabels: {'k8s:app': db}}
      toPorts: [{ports: [{port: '5432', protocol: TCP}]}] # rule ac09
