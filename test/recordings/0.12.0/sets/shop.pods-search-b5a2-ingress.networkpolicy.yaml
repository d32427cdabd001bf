apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: pods-search-b5a2-ingress
  namespace: shop
  labels: {app.kubernetes.io/managed-by: portolan}
  annotations: {portolan.dev/pods: role=search}
spec:
  podSelector: {matchLabels: {role: search}}
  policyTypes: [Ingress]
  ingress:
    # shop/web → shop/cold:32768-60999: 3780 connections from 2026-11-02 to 2026-11-22 [review be9c9ae0]
    # shop/web → shop/cold:9200: 1260 connections from 2026-11-02 to 2026-11-22 [review 70a24106] taken in bulk
    # shop/web → shop/hot:9200: 1260 connections from 2026-11-02 to 2026-11-22 [review 80e232cb] taken in bulk
    - from:
        - podSelector: {matchLabels: {app: web}}
      ports:
        - {port: 9200, protocol: TCP}
        - {port: 32769, endPort: 34610, protocol: TCP}
        - {port: 34612, endPort: 39019, protocol: TCP}
        - {port: 39021, endPort: 43306, protocol: TCP}
        - {port: 43308, endPort: 60998, protocol: TCP} # rule 3c79
