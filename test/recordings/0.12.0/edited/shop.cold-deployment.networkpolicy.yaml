apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: cold-deployment
  namespace: shop
  labels: {app.kubernetes.io/managed-by: portolan}
  annotations: {portolan.dev/workload: Deployment/cold}
spec:
  podSelector: {matchLabels: {app: cold, role: search}}
  policyTypes: [Ingress]
  ingress:
    # shop/web → shop/cold:32768-60999: 3780 connections from 2026-11-02 to 2026-11-22 [review be9c9ae0]
    - from:
        - podSelector: {matchLabels: {app: web}}
      ports:
        - {port: 32768, protocol: TCP}
        - {port: 34611, protocol: TCP}
        - {port: 39020, protocol: TCP}
        - {port: 43307, protocol: TCP}
        - {port: 60999, protocol: TCP} # rule 540b
