apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: pods-reader-43a9-ingress
  namespace: shop
  labels: {app.kubernetes.io/managed-by: portolan}
  annotations: {portolan.dev/pods: role=reader}
spec:
  podSelector: {matchLabels: {role: reader}}
  policyTypes: [Ingress]
  ingress:
    # shop/web → shop/api:8080: 400 connections from 2026-10-05 to 2026-10-14 [review 52139ab5] taken in bulk
    - from:
        - podSelector: {matchLabels: {app: web}}
      ports: [{port: 8080, protocol: TCP}] # rule 9de7
