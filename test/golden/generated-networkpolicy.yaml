apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: backup-cronjob
  namespace: shop
  labels:
    app.kubernetes.io/name: backup
    app.kubernetes.io/managed-by: portolan
  annotations:
    portolan.dev/workload: CronJob/backup
    portolan.dev/observed-from: '2026-07-22T03:00:02Z'
    portolan.dev/observed-until: '2026-07-23T03:00:02Z'
spec:
  podSelector:
    matchLabels:
      app: backup
  policyTypes:
    - Ingress
    - Egress
  egress:
    - to:
        - podSelector:
            matchLabels:
              app: db
      ports:
        - protocol: TCP
          port: 3306
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: db-statefulset
  namespace: shop
  labels:
    app.kubernetes.io/name: db
    app.kubernetes.io/managed-by: portolan
  annotations:
    portolan.dev/workload: StatefulSet/db
    portolan.dev/observed-from: '2026-07-22T03:00:02Z'
    portolan.dev/observed-until: '2026-07-23T18:59:41Z'
spec:
  podSelector:
    matchLabels:
      app: db
  policyTypes:
    - Ingress
    - Egress
  ingress:
    - from:
        - podSelector:
            matchLabels:
              app: backup
      ports:
        - protocol: TCP
          port: 3306
    - from:
        - podSelector:
            matchLabels:
              app: web
      ports:
        - protocol: TCP
          port: 3306
    # unattributed peer 10.244.1.99 at 2026-07-23T10:00:00
    - from:
        - ipBlock:
            cidr: 10.244.1.99/32
      ports:
        - protocol: TCP
          port: 3306
---
# recorded failure, which adds no rule: egress to 203.0.113.66 25/TCP, 4 times, last at 2026-07-23T09:14:31
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: web-deployment
  namespace: shop
  labels:
    app.kubernetes.io/name: web
    app.kubernetes.io/managed-by: portolan
  annotations:
    portolan.dev/workload: Deployment/web
    portolan.dev/observed-from: '2026-07-23T06:00:01Z'
    portolan.dev/observed-until: '2026-07-23T18:59:58Z'
spec:
  podSelector:
    matchLabels:
      app: web
  policyTypes:
    - Ingress
    - Egress
  ingress:
    # host-network peer monitoring/node-exporter on node worker-1 — podSelector cannot match host traffic
    - from:
        - ipBlock:
            cidr: 172.18.0.3/32
      ports:
        - protocol: TCP
          port: 8080
    # node worker-1 — podSelector cannot match host traffic
    - from:
        - ipBlock:
            cidr: 172.18.0.3/32
      ports:
        - protocol: TCP
          port: 8080
  egress:
    - to:
        - ipBlock:
            cidr: 203.0.113.20/32
      ports:
        - protocol: TCP
          port: 443
    # the API server
    - to:
        - ipBlock:
            cidr: 172.18.0.2/32
      ports:
        - protocol: TCP
          port: 6443
    - to:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: kube-system
          podSelector:
            matchLabels:
              k8s-app: kube-dns
      ports:
        - protocol: TCP
          port: 53
        - protocol: UDP
          port: 53
    - to:
        - podSelector:
            matchLabels:
              app: db
      ports:
        - protocol: TCP
          port: 3306
