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
    - to:
        # shop/scraper → shop/db:15008: 400 connections from 2026-10-05 to 2026-10-14 [review 2190f202] taken in bulk
        - podSelector: {matchLabels: {app: db}}
        # shop/api → shop/waypoint:15008: 400 connections from 2026-10-05 to 2026-10-14; declared by DB_URL of Deployment shop/api [review 559954b6] taken in bulk
        - podSelector: {matchLabels: {gateway.networking.k8s.io/gateway-name: waypoint}}
      ports: [{port: 15008, protocol: TCP}] # rule fc4f
