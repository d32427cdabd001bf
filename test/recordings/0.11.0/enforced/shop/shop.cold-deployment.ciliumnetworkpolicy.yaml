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
    # shop/web → shop/cold:9200: 1260 connections from 2026-11-02 to 2026-11-22 [review 70a24106] taken in bulk
    - fromEndpoints:
        - {matchLabels: {'k8s:app': web}}
      toPorts: [{ports: [{port: '9200', protocol: TCP}]}] # rule 7e6d
