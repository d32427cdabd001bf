apiVersion: cilium.io/v2
kind: CiliumNetworkPolicy
metadata:
  name: web-deployment
  namespace: shop
  labels: {app.kubernetes.io/managed-by: portolan}
  annotations: {portolan.dev/workload: Deployment/web}
spec:
  endpointSelector: {matchLabels: {'k8s:app': web}}
  egress:
    # cluster DNS
    - toEndpoints:
        - {matchLabels: {'k8s:k8s-app': kube-dns, 'k8s:io.kubernetes.pod.namespace': kube-system}}
      toPorts: [{ports: [{port: '53', protocol: TCP}, {port: '53', protocol: UDP}]}] # rule 8d72
    # shop/web → shop/cold:32768-60999: 3780 connections from 2026-11-02 to 2026-11-22 [review be9c9ae0] reason: only web
    # shop/web → shop/cold:9200: 1260 connections from 2026-11-02 to 2026-11-22 [review 70a24106] taken in bulk
    - toEndpoints:
        - {matchLabels: {'k8s:app': cold, 'k8s:role': search}}
      toPorts: [{ports: [{port: '9200', protocol: TCP}, {port: '32768', endPort: 60999, protocol: TCP}]}] # rule c4b6
    # shop/web → shop/db:5432: 1260 connections from 2026-11-02 to 2026-11-22 [review febf6d34] taken in bulk
    - toEndpoints:
        - {matchLabels: {'k8s:app': db}}
      toPorts: [{ports: [{port: '5432', protocol: TCP}]}] # rule ac09
    # shop/web → shop/hot:9200: 1260 connections from 2026-11-02 to 2026-11-22 [review 80e232cb] taken in bulk
    - toEndpoints:
        - {matchLabels: {'k8s:app': hot, 'k8s:role': search}}
      toPorts: [{ports: [{port: '9200', protocol: TCP}]}] # rule d4be
