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
    # 169.254.7.127 → shop/api:8080: not recorded; in Istio’s ambient mode, the kubelet’s probes come from this address [review 388c1c4c] taken in bulk
    - from:
        - ipBlock: {cidr: 169.254.7.127/32}
      ports: [{port: 8080, protocol: TCP}] # rule cf60
    # shop/waypoint → shop/api:15008: 400 connections from 2026-10-05 to 2026-10-14 [review 80af88e3] taken in bulk
    - from:
        - podSelector: {matchLabels: {gateway.networking.k8s.io/gateway-name: waypoint}}
      ports: [{port: 15008, protocol: TCP}] # rule 71d1
