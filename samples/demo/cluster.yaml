# The cluster behind `portolan demo`: a shop on two nodes.
apiVersion: v1
kind: Namespace
metadata: { name: shop }
---
apiVersion: v1
kind: Namespace
metadata: { name: payments }
---
apiVersion: v1
kind: Namespace
metadata: { name: analytics }
---
apiVersion: v1
kind: Namespace
metadata: { name: kube-system }
---
apiVersion: v1
kind: Node
metadata: { name: node-a }
spec: { podCIDR: 10.244.1.0/24 }
status:
  addresses: [{ type: InternalIP, address: 172.18.0.2 }]
---
apiVersion: v1
kind: Node
metadata: { name: node-b }
spec: { podCIDR: 10.244.2.0/24 }
status:
  addresses: [{ type: InternalIP, address: 172.18.0.3 }]
---
apiVersion: v1
kind: ConfigMap
metadata: { name: kube-proxy, namespace: kube-system }
data:
  config.conf: |
    apiVersion: kubeproxy.config.k8s.io/v1alpha1
    kind: KubeProxyConfiguration
    mode: iptables
    clusterCIDR: 10.244.0.0/16
---
apiVersion: v1
kind: Service
metadata: { name: web, namespace: shop }
spec:
  clusterIP: 10.96.0.20
  selector: { app: web }
  ports: [{ port: 443, targetPort: 8443 }]
---
apiVersion: v1
kind: Pod
metadata:
  name: web-6d5f8c7b94-4kzq8
  namespace: shop
  labels: { app: web, pod-template-hash: 6d5f8c7b94 }
  ownerReferences: [{ apiVersion: apps/v1, kind: ReplicaSet, name: web-6d5f8c7b94, controller: true }]
spec:
  nodeName: node-a
  containers:
    - name: web
      image: web
      ports: [{ containerPort: 8443 }]
      env:
        - { name: CATALOG_URL, value: "http://catalog" }
        - { name: CHECKOUT_URL, value: "http://checkout" }
status: { phase: Running, podIP: 10.244.1.10, conditions: [{ type: Ready, status: "True" }] }
---
apiVersion: v1
kind: Pod
metadata:
  name: web-6d5f8c7b94-b7w2n
  namespace: shop
  labels: { app: web, pod-template-hash: 6d5f8c7b94 }
  ownerReferences: [{ apiVersion: apps/v1, kind: ReplicaSet, name: web-6d5f8c7b94, controller: true }]
spec:
  nodeName: node-b
  containers:
    - name: web
      image: web
      ports: [{ containerPort: 8443 }]
      env:
        - { name: CATALOG_URL, value: "http://catalog" }
        - { name: CHECKOUT_URL, value: "http://checkout" }
status: { phase: Running, podIP: 10.244.2.10, conditions: [{ type: Ready, status: "True" }] }
---
apiVersion: v1
kind: Service
metadata: { name: checkout, namespace: shop }
spec:
  clusterIP: 10.96.0.30
  selector: { app: checkout }
  ports: [{ port: 80, targetPort: 8080 }]
---
apiVersion: v1
kind: Pod
metadata:
  name: checkout-84b6cd5f79-r7xqd
  namespace: shop
  labels: { app: checkout, pod-template-hash: 84b6cd5f79 }
  ownerReferences: [{ apiVersion: apps/v1, kind: ReplicaSet, name: checkout-84b6cd5f79, controller: true }]
spec:
  nodeName: node-a
  containers:
    - name: checkout
      image: checkout
      ports: [{ containerPort: 8080 }]
      env:
        - { name: DATABASE_URL, value: "postgres://db:5432/shop" }
        - { name: CACHE_ADDR, value: "cache:6379" }
        - { name: GATEWAY_ADDR, value: "gateway.payments:9000" }
status: { phase: Running, podIP: 10.244.1.11, conditions: [{ type: Ready, status: "True" }] }
---
apiVersion: v1
kind: Pod
metadata:
  name: checkout-84b6cd5f79-m3c6r
  namespace: shop
  labels: { app: checkout, pod-template-hash: 84b6cd5f79 }
  ownerReferences: [{ apiVersion: apps/v1, kind: ReplicaSet, name: checkout-84b6cd5f79, controller: true }]
spec:
  nodeName: node-b
  containers:
    - name: checkout
      image: checkout
      ports: [{ containerPort: 8080 }]
      env:
        - { name: DATABASE_URL, value: "postgres://db:5432/shop" }
        - { name: CACHE_ADDR, value: "cache:6379" }
        - { name: GATEWAY_ADDR, value: "gateway.payments:9000" }
status: { phase: Running, podIP: 10.244.2.11, conditions: [{ type: Ready, status: "True" }] }
---
apiVersion: v1
kind: Service
metadata: { name: catalog, namespace: shop }
spec:
  clusterIP: 10.96.0.40
  selector: { app: catalog }
  ports: [{ port: 80, targetPort: 8080 }]
---
apiVersion: v1
kind: Pod
metadata:
  name: catalog-5c9d7f6b48-h8v4d
  namespace: shop
  labels: { app: catalog, pod-template-hash: 5c9d7f6b48 }
  ownerReferences: [{ apiVersion: apps/v1, kind: ReplicaSet, name: catalog-5c9d7f6b48, controller: true }]
spec:
  nodeName: node-a
  containers:
    - name: catalog
      image: catalog
      ports: [{ containerPort: 8080 }]
      env:
        - { name: DATABASE_URL, value: "postgres://db:5432/shop" }
        - { name: CACHE_ADDR, value: "cache:6379" }
status: { phase: Running, podIP: 10.244.1.12, conditions: [{ type: Ready, status: "True" }] }
---
apiVersion: v1
kind: Pod
metadata:
  name: catalog-5c9d7f6b48-w5n9t
  namespace: shop
  labels: { app: catalog, pod-template-hash: 5c9d7f6b48 }
  ownerReferences: [{ apiVersion: apps/v1, kind: ReplicaSet, name: catalog-5c9d7f6b48, controller: true }]
spec:
  nodeName: node-b
  containers:
    - name: catalog
      image: catalog
      ports: [{ containerPort: 8080 }]
      env:
        - { name: DATABASE_URL, value: "postgres://db:5432/shop" }
        - { name: CACHE_ADDR, value: "cache:6379" }
status: { phase: Running, podIP: 10.244.2.12, conditions: [{ type: Ready, status: "True" }] }
---
apiVersion: v1
kind: Service
metadata: { name: db, namespace: shop }
spec:
  clusterIP: 10.96.0.50
  selector: { app: db }
  ports: [{ port: 5432, targetPort: 5432 }]
---
apiVersion: v1
kind: Pod
metadata:
  name: db-0
  namespace: shop
  labels: { app: db }
  ownerReferences: [{ apiVersion: apps/v1, kind: StatefulSet, name: db, controller: true }]
spec:
  nodeName: node-b
  containers: [{ name: db, image: db, ports: [{ containerPort: 5432 }] }]
status: { phase: Running, podIP: 10.244.2.20, conditions: [{ type: Ready, status: "True" }] }
---
apiVersion: v1
kind: Service
metadata: { name: cache, namespace: shop }
spec:
  clusterIP: 10.96.0.60
  selector: { app: cache }
  ports: [{ port: 6379, targetPort: 6379 }]
---
apiVersion: v1
kind: Pod
metadata:
  name: cache-0
  namespace: shop
  labels: { app: cache }
  ownerReferences: [{ apiVersion: apps/v1, kind: StatefulSet, name: cache, controller: true }]
spec:
  nodeName: node-a
  containers: [{ name: cache, image: cache, ports: [{ containerPort: 6379 }] }]
status: { phase: Running, podIP: 10.244.1.20, conditions: [{ type: Ready, status: "True" }] }
---
apiVersion: v1
kind: Service
metadata: { name: gateway, namespace: payments }
spec:
  clusterIP: 10.96.0.70
  selector: { app: gateway }
  ports: [{ port: 9000, targetPort: 9000 }]
---
apiVersion: v1
kind: Pod
metadata:
  name: gateway-7b8f9d5c66-q2p7s
  namespace: payments
  labels: { app: gateway, pod-template-hash: 7b8f9d5c66 }
  ownerReferences: [{ apiVersion: apps/v1, kind: ReplicaSet, name: gateway-7b8f9d5c66, controller: true }]
spec:
  nodeName: node-b
  containers:
    - name: gateway
      image: gateway
      ports: [{ containerPort: 9000 }]
      env:
        - { name: BANK_URL, value: "https://api.bank.example" }
status: { phase: Running, podIP: 10.244.2.13, conditions: [{ type: Ready, status: "True" }] }
---
# The selector has a typo on purpose: the Health view reports it.
apiVersion: v1
kind: Service
metadata: { name: report, namespace: analytics }
spec:
  clusterIP: 10.96.0.80
  selector: { app: reports }
  ports: [{ port: 80, targetPort: 3000 }]
---
apiVersion: v1
kind: Pod
metadata:
  name: report-7d9f5c8b64-j6n3x
  namespace: analytics
  labels: { app: report, pod-template-hash: 7d9f5c8b64 }
  ownerReferences: [{ apiVersion: apps/v1, kind: ReplicaSet, name: report-7d9f5c8b64, controller: true }]
spec:
  nodeName: node-a
  containers:
    - name: report
      image: report
      ports: [{ containerPort: 3000 }]
      env:
        - { name: DATABASE_URL, value: "postgres://db.shop:5432/shop" }
status: { phase: Running, podIP: 10.244.1.31, conditions: [{ type: Ready, status: "True" }] }
---
apiVersion: v1
kind: Service
metadata: { name: kube-dns, namespace: kube-system }
spec:
  clusterIP: 10.96.0.10
  selector: { k8s-app: kube-dns }
  ports: [{ name: dns, port: 53, protocol: UDP }, { name: dns-tcp, port: 53 }]
---
apiVersion: v1
kind: Pod
metadata:
  name: coredns-668d6bf9bc-z5t9k
  namespace: kube-system
  labels: { k8s-app: kube-dns, pod-template-hash: 668d6bf9bc }
  ownerReferences: [{ apiVersion: apps/v1, kind: ReplicaSet, name: coredns-668d6bf9bc, controller: true }]
spec:
  nodeName: node-a
  containers: [{ name: coredns, image: coredns, ports: [{ containerPort: 53, protocol: UDP }, { containerPort: 53 }] }]
status: { phase: Running, podIP: 10.244.1.2, conditions: [{ type: Ready, status: "True" }] }
---
apiVersion: batch/v1
kind: CronJob
metadata: { name: db-backup, namespace: shop }
spec:
  schedule: "* * * * *"
  jobTemplate:
    spec:
      template:
        metadata:
          labels: { app: db-backup }
        spec:
          restartPolicy: Never
          containers:
            - name: backup
              image: backup
              env:
                - { name: DATABASE_URL, value: "postgres://db:5432/shop" }
                - { name: STORAGE_URL, value: "https://s3.cloud.example" }
