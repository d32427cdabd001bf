apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: waypoint-deployment
  namespace: shop
  labels: {app.kubernetes.io/managed-by: portolan}
  annotations: {portolan.dev/workload: Deployment/waypoint}
spec:
  podSelector: {matchLabels: {gateway.networking.k8s.io/gateway-name: waypoint}}
  policyTypes: [Ingress, Egress]
  ingress:
    - from:
        # edge/proxy → shop/waypoint:15008: 400 connections from 2026-10-05 to 2026-10-14 [review 33001ba5] taken in bulk
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: edge}}
          podSelector: {matchLabels: {app: proxy}}
        # stated: shop/scraper -> shop/web:8080 [review 4538b972] reason: metrics
        - podSelector: {matchLabels: {app: scraper}}
        # shop/web → shop/waypoint:15008: 400 connections from 2026-10-05 to 2026-10-14 [review 938e40c4] taken in bulk
        - podSelector: {matchLabels: {app: web}}
        # shop/api → shop/waypoint:15008: 400 connections from 2026-10-05 to 2026-10-14; declared by DB_URL of Deployment shop/api [review 559954b6] taken in bulk
        - podSelector: {matchLabels: {role: reader}}
      ports: [{port: 15008, protocol: TCP}] # rule 7826
  egress:
    # shop/waypoint → istio-system/istiod:15012: not recorded; needed by its Istio proxy [review dad97f78] taken in bulk
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: istio-system}}
          podSelector: {matchLabels: {app: istiod}}
      ports: [{port: 15012, protocol: TCP}] # rule b8c4
    # cluster DNS
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}
          podSelector: {matchLabels: {k8s-app: kube-dns}}
      ports: [{port: 53, protocol: TCP}, {port: 53, protocol: UDP}] # rule c4b6
    - to:
        # shop/waypoint → shop/db:15008: 400 connections from 2026-10-05 to 2026-10-14; declared by DB_URL of Deployment shop/api [review 06a913c6] taken in bulk
        - podSelector: {matchLabels: {app: db}}
        # shop/waypoint → shop/api:15008: 400 connections from 2026-10-05 to 2026-10-14 [review 80af88e3] taken in bulk
        - podSelector: {matchLabels: {role: reader}}
      ports: [{port: 15008, protocol: TCP}] # rule 7ee3
    # shop/waypoint → shop/web:15008: 400 connections from 2026-10-05 to 2026-10-14 [review 38ce50f7] taken in bulk
    # stated: shop/scraper -> shop/web:8080 [review 4538b972] reason: metrics
    - to:
        - podSelector: {matchLabels: {app: web}}
      ports: [{port: 8080, protocol: TCP}, {port: 15008, protocol: TCP}] # rule 709b
