# The policies that the review writes for the shop, as its cluster has them after the apply.
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: api-deployment
  namespace: shop
  labels: { app.kubernetes.io/managed-by: portolan }
  annotations: { portolan.dev/workload: Deployment/api }
spec:
  podSelector: { matchLabels: { app: api } }
  policyTypes: [Ingress, Egress]
  ingress:
    - from:
        - podSelector: { matchLabels: { app: web } }
      ports: [{ port: 8080 }]
  egress:
    - to:
        - namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: kube-system } }
          podSelector: { matchLabels: { k8s-app: kube-dns } }
      ports: [{ port: 53, protocol: TCP }, { port: 53, protocol: UDP }]
    - to:
        - podSelector: { matchLabels: { app: db } }
      ports: [{ port: 5432 }]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: backup-cronjob
  namespace: shop
  labels: { app.kubernetes.io/managed-by: portolan }
  annotations: { portolan.dev/workload: CronJob/backup }
spec:
  podSelector: { matchLabels: { app: backup } }
  policyTypes: [Egress]
  egress:
    - to:
        - namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: kube-system } }
          podSelector: { matchLabels: { k8s-app: kube-dns } }
      ports: [{ port: 53, protocol: TCP }, { port: 53, protocol: UDP }]
    - to:
        - podSelector: { matchLabels: { app: db } }
      ports: [{ port: 5432 }]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: db-statefulset
  namespace: shop
  labels: { app.kubernetes.io/managed-by: portolan }
  annotations: { portolan.dev/workload: StatefulSet/db }
spec:
  podSelector: { matchLabels: { app: db } }
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector: { matchLabels: { app: api } }
        - podSelector: { matchLabels: { app: backup } }
      ports: [{ port: 5432 }]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: web-deployment
  namespace: shop
  labels: { app.kubernetes.io/managed-by: portolan }
  annotations: { portolan.dev/workload: Deployment/web }
spec:
  podSelector: { matchLabels: { app: web } }
  policyTypes: [Ingress, Egress]
  ingress:
    - from:
        - namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: edge } }
          podSelector: { matchLabels: { app: proxy } }
      ports: [{ port: 8080 }]
  egress:
    - to:
        - namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: kube-system } }
          podSelector: { matchLabels: { k8s-app: kube-dns } }
      ports: [{ port: 53, protocol: TCP }, { port: 53, protocol: UDP }]
    - to:
        - podSelector: { matchLabels: { app: api } }
      ports: [{ port: 8080 }]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: zz-default-deny-egress
  namespace: shop
  labels: { app.kubernetes.io/managed-by: portolan, portolan.dev/default-deny: "true" }
  annotations: { argocd.argoproj.io/sync-wave: "1" }
spec:
  podSelector: {}
  policyTypes: [Egress]
  egress:
    - to:
        - namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: kube-system } }
          podSelector: { matchLabels: { k8s-app: kube-dns } }
      ports: [{ port: 53, protocol: TCP }, { port: 53, protocol: UDP }]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: zz-default-deny-ingress
  namespace: shop
  labels: { app.kubernetes.io/managed-by: portolan, portolan.dev/default-deny: "true" }
  annotations: { argocd.argoproj.io/sync-wave: "1" }
spec:
  podSelector: {}
  policyTypes: [Ingress]
