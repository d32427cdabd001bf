# Rules for the shop of samples/review: one is open, one is unused, and one names one version.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: debug, namespace: shop }
spec:
  podSelector: { matchLabels: { app: api } }
  ingress:
    - ports: [{ port: 8080 }]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: db, namespace: shop }
spec:
  podSelector: { matchLabels: { app: db } }
  ingress:
    - from: [{ podSelector: { matchLabels: { app: reports } } }]
      ports: [{ port: 5432 }]
    - from: [{ podSelector: { matchLabels: { app: search, version: v41 } } }]
      ports: [{ port: 5432 }]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: search, namespace: shop }
spec:
  podSelector: { matchLabels: { app: search } }
  policyTypes: [Egress]
  egress:
    - to: [{ podSelector: { matchLabels: { app: db } } }]
      ports: [{ port: 5432 }]
