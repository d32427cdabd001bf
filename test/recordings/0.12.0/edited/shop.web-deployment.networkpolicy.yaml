apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: web-deployment
  namespace: shop
  labels: {app.kubernetes.io/managed-by: portolan}
  annotations: {portolan.dev/workload: Deployment/web}
spec:
  podSelector: {matchLabels: {app: web}}
  policyTypes: [Egress]
  egress:
    # stated: shop/web -> 10.50.0.0/24:443 [review a8973c30] reason: partner
    - to:
        - ipBlock: {cidr: 10.50.0.0/24}
      ports: [{port: 443, protocol: TCP}] # rule e61a
    # cluster DNS
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}
          podSelector: {matchLabels: {k8s-app: kube-dns}}
      ports: [{port: 53, protocol: TCP}, {port: 53, protocol: UDP}] # rule c4b6
    # shop/web → shop/cold:32768-60999: 3780 connections from 2026-11-02 to 2026-11-22 [review be9c9ae0]
    - to:
        - podSelector: {matchLabels: {app: cold, role: search}}
      ports:
        - {port: 32768, protocol: TCP}
        - {port: 34611, protocol: TCP}
        - {port: 39020, protocol: TCP}
        - {port: 43307, protocol: TCP}
        - {port: 60999, protocol: TCP} # rule 8ec9
    # shop/web → shop/cold:32768-60999: 3780 connections from 2026-11-02 to 2026-11-22 [review be9c9ae0]
    # shop/web → shop/cold:9200: 1260 connections from 2026-11-02 to 2026-11-22 [review 70a24106] taken in bulk
    # shop/web → shop/hot:9200: 1260 connections from 2026-11-02 to 2026-11-22 [review 80e232cb] taken in bulk
    - to:
        - podSelector: {matchLabels: {role: search}}
      ports:
        - {port: 9200, protocol: TCP}
        - {port: 32769, endPort: 34610, protocol: TCP}
        - {port: 34612, endPort: 39019, protocol: TCP}
        - {port: 39021, endPort: 43306, protocol: TCP}
        - {port: 43308, endPort: 60998, protocol: TCP} # rule de22
