apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: db-deployment
  namespace: shop
  labels: {app.kubernetes.io/managed-by: portolan}
  annotations: {portolan.dev/workload: Deployment/db}
spec:
  podSelector: {matchLabels: {app: db}}
  policyTypes: [Ingress]
  ingress:
    # 169.254.7.127 → shop/db:5432: not recorded; in Istio’s ambient mode, the kubelet’s probes come from this address [review f8738f5f] taken in bulk
    - from:
        - ipBlock: {cidr: 169.254.7.127/32}
      ports: [{port: 5432, protocol: TCP}] # rule 1325
    - from:
        # shop/web → shop/db:15008: 40 connections on 2026-10-13 [review 81ce4b8c] reason: incident 4711
        - podSelector: {matchLabels: {app: web}}
        # shop/waypoint → shop/db:15008: 400 connections from 2026-10-05 to 2026-10-14; declared by DB_URL of Deployment shop/api [review 06a913c6] taken in bulk
        - podSelector: {matchLabels: {gateway.networking.k8s.io/gateway-name: waypoint}}
        # shop/scraper → shop/db:15008: 400 connections from 2026-10-05 to 2026-10-14 [review 2190f202] taken in bulk
        - podSelector: {matchLabels: {role: reader}}
      ports: [{port: 15008, protocol: TCP}] # rule 9794
