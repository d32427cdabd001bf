apiVersion: cilium.io/v2
kind: CiliumNetworkPolicy
metadata:
  name: cold-deployment
  namespace: shop
  labels: {app.kubernetes.io/managed-by: portolan}
  annotations: {portolan.dev/workload: Deployment/cold}
spec:
  endpointSelector: {matchLabels: {'k8s:app': cold, 'k8s:role': search}}
  ingress:
    # shop/web → shop/cold:32768-60999: 3780 connections from 2026-11-02 to 2026-11-22 [review be9c9ae0] reason: only web
    # shop/web → shop/cold:9200: 1260 connections from 2026-11-02 to 2026-11-22 [review 70a24106] taken in bulk
    - fromEndpoints:
        - {matchLabels: {'k8s:app': web}}
      toPorts: [{ports: [{port: '9200', protocol: TCP}, {port: '32768', endPort: 60999, protocol: TCP}]}] # rule bcfd
