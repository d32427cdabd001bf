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
