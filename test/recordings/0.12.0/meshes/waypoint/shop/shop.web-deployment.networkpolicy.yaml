apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: web-deployment
  namespace: shop
  labels: {app.kubernetes.io/managed-by: portolan}
  annotations: {portolan.dev/workload: Deployment/web}
spec:
  podSelector: {matchLabels: {app: web}}
  policyTypes: [Ingress, Egress]
  ingress:
    # 169.254.7.127 → shop/web:8080: not recorded; in Istio’s ambient mode, the kubelet’s probes come from this address [review 70948cf1] taken in bulk
    - from:
        - ipBlock: {cidr: 169.254.7.127/32}
      ports: [{port: 8080, protocol: TCP}] # rule cf60
    # shop/waypoint → shop/web:15008: 400 connections from 2026-10-05 to 2026-10-14 [review 38ce50f7] taken in bulk
    # stated: shop/scraper -> shop/web:8080 [review 4538b972] reason: metrics
    - from:
        - podSelector: {matchLabels: {gateway.networking.k8s.io/gateway-name: waypoint}}
      ports: [{port: 8080, protocol: TCP}, {port: 15008, protocol: TCP}] # rule ec95
  egress:
    # cluster DNS
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}
          podSelector: {matchLabels: {k8s-app: kube-dns}}
      ports: [{port: 53, protocol: TCP}, {port: 53, protocol: UDP}] # rule c4b6
    - to:
        # shop/web → shop/db:15008: 40 connections on 2026-10-13 [review 81ce4b8c] reason: incident 4711
        - podSelector: {matchLabels: {app: db}}
        # shop/web → shop/waypoint:15008: 400 connections from 2026-10-05 to 2026-10-14 [review 938e40c4] taken in bulk
        - podSelector: {matchLabels: {gateway.networking.k8s.io/gateway-name: waypoint}}
      ports: [{port: 15008, protocol: TCP}] # rule fc4f
