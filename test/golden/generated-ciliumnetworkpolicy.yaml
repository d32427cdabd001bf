apiVersion: cilium.io/v2
kind: CiliumNetworkPolicy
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
  description: Recorded traffic of CronJob shop/backup
  endpointSelector:
    matchLabels:
      k8s:app: backup
  enableDefaultDeny:
    ingress: true
    egress: true
  ingress:
    # an empty rule allows nothing, and makes this direction default deny
    - {}
  egress:
    - toEndpoints:
        - matchLabels:
            k8s:app: db
      toPorts:
        - ports:
            - port: '3306'
              protocol: TCP
---
apiVersion: cilium.io/v2
kind: CiliumNetworkPolicy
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
  description: Recorded traffic of StatefulSet shop/db
  endpointSelector:
    matchLabels:
      k8s:app: db
  enableDefaultDeny:
    ingress: true
    egress: true
  ingress:
    - fromEndpoints:
        - matchLabels:
            k8s:app: backup
      toPorts:
        - ports:
            - port: '3306'
              protocol: TCP
    - fromEndpoints:
        - matchLabels:
            k8s:app: web
      toPorts:
        - ports:
            - port: '3306'
              protocol: TCP
    # unattributed peer 10.244.1.99 at 2026-07-23T10:00:00
    - fromCIDR:
        - 10.244.1.99/32
      toPorts:
        - ports:
            - port: '3306'
              protocol: TCP
  egress:
    # an empty rule allows nothing, and makes this direction default deny
    - {}
---
# recorded failure, which adds no rule: egress to 203.0.113.66 25/TCP, 4 times, last at 2026-07-23T09:14:31
apiVersion: cilium.io/v2
kind: CiliumNetworkPolicy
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
  description: Recorded traffic of Deployment shop/web
  endpointSelector:
    matchLabels:
      k8s:app: web
  enableDefaultDeny:
    ingress: true
    egress: true
  ingress:
    # host-network peer monitoring/node-exporter on node worker-1 — labels cannot match host traffic
    - fromEntities:
        - host
        - remote-node
      toPorts:
        - ports:
            - port: '8080'
              protocol: TCP
  egress:
    - toCIDR:
        - 203.0.113.20/32
      toPorts:
        - ports:
            - port: '443'
              protocol: TCP
    # the API server
    - toEntities:
        - kube-apiserver
      toPorts:
        - ports:
            - port: '6443'
              protocol: TCP
    - toEndpoints:
        - matchLabels:
            k8s:k8s-app: kube-dns
            k8s:io.kubernetes.pod.namespace: kube-system
      toPorts:
        - ports:
            - port: '53'
              protocol: TCP
        - ports:
            - port: '53'
              protocol: UDP
    - toEndpoints:
        - matchLabels:
            k8s:app: db
      toPorts:
        - ports:
            - port: '3306'
              protocol: TCP
