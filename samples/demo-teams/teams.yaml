# The namespaces of `portolan demo` that have no policies yet. An intruder has taken over marketing/blog.
apiVersion: v1
kind: Namespace
metadata: { name: billing, labels: { team: money } }
---
apiVersion: v1
kind: Service
metadata: { name: ledger, namespace: billing }
spec:
  clusterIP: 10.96.0.100
  selector: { app: ledger }
  ports: [{ port: 5432, targetPort: 5432 }]
---
apiVersion: v1
kind: Pod
metadata:
  name: ledger-0
  namespace: billing
  labels: { app: ledger }
  ownerReferences: [{ apiVersion: apps/v1, kind: StatefulSet, name: ledger, controller: true }]
spec:
  nodeName: node-b
  containers:
    - name: ledger
      image: ledger
      ports: [{ containerPort: 5432 }, { containerPort: 9102 }]
status: { phase: Running, podIP: 10.244.2.40, conditions: [{ type: Ready, status: "True" }] }
---
apiVersion: v1
kind: Service
metadata: { name: invoices, namespace: billing }
spec:
  clusterIP: 10.96.0.101
  selector: { app: invoices }
  ports: [{ port: 8080, targetPort: 8080 }]
---
apiVersion: v1
kind: Pod
metadata:
  name: invoices-6f7c9b5d84-k8r2w
  namespace: billing
  labels: { app: invoices, pod-template-hash: 6f7c9b5d84 }
  ownerReferences: [{ apiVersion: apps/v1, kind: ReplicaSet, name: invoices-6f7c9b5d84, controller: true }]
spec:
  nodeName: node-a
  containers:
    - name: invoices
      image: invoices
      ports: [{ containerPort: 8080 }, { containerPort: 9102 }]
      env:
        - { name: DATABASE_URL, value: "postgres://ledger:5432/billing" }
        - { name: PROFILES_URL, value: "http://profiles.accounts:8080" }
        - { name: TAX_URL, value: "https://api.tax.example" }
status: { phase: Running, podIP: 10.244.1.41, conditions: [{ type: Ready, status: "True" }] }
---
apiVersion: v1
kind: Namespace
metadata: { name: accounts, labels: { team: customers } }
---
apiVersion: v1
kind: Service
metadata: { name: users, namespace: accounts }
spec:
  clusterIP: 10.96.0.102
  selector: { app: users }
  ports: [{ port: 5432, targetPort: 5432 }]
---
apiVersion: v1
kind: Pod
metadata:
  name: users-0
  namespace: accounts
  labels: { app: users }
  ownerReferences: [{ apiVersion: apps/v1, kind: StatefulSet, name: users, controller: true }]
spec:
  nodeName: node-b
  containers:
    - name: users
      image: users
      ports: [{ containerPort: 5432 }, { containerPort: 9102 }]
status: { phase: Running, podIP: 10.244.2.42, conditions: [{ type: Ready, status: "True" }] }
---
apiVersion: v1
kind: Service
metadata: { name: profiles, namespace: accounts }
spec:
  clusterIP: 10.96.0.103
  selector: { app: profiles }
  ports: [{ port: 8080, targetPort: 8080 }]
---
apiVersion: v1
kind: Pod
metadata:
  name: profiles-7c5d8f9b64-t4n7x
  namespace: accounts
  labels: { app: profiles, pod-template-hash: 7c5d8f9b64 }
  ownerReferences: [{ apiVersion: apps/v1, kind: ReplicaSet, name: profiles-7c5d8f9b64, controller: true }]
spec:
  nodeName: node-a
  containers:
    - name: profiles
      image: profiles
      ports: [{ containerPort: 8080 }, { containerPort: 9102 }]
      env:
        - { name: DATABASE_URL, value: "postgres://users:5432/accounts" }
status: { phase: Running, podIP: 10.244.1.43, conditions: [{ type: Ready, status: "True" }] }
---
apiVersion: v1
kind: Namespace
metadata: { name: marketing, labels: { team: growth } }
---
apiVersion: v1
kind: Service
metadata: { name: blog, namespace: marketing }
spec:
  clusterIP: 10.96.0.104
  selector: { app: blog }
  ports: [{ port: 8080, targetPort: 8080 }]
---
apiVersion: v1
kind: Pod
metadata:
  name: blog-5b8c7d6f94-p9w3z
  namespace: marketing
  labels: { app: blog, pod-template-hash: 5b8c7d6f94 }
  ownerReferences: [{ apiVersion: apps/v1, kind: ReplicaSet, name: blog-5b8c7d6f94, controller: true }]
spec:
  nodeName: node-b
  containers:
    - name: blog
      image: blog
      ports: [{ containerPort: 8080 }, { containerPort: 9102 }]
      env:
        - { name: SEARCH_URL, value: "http://index.search:9200" }
status: { phase: Running, podIP: 10.244.2.44, conditions: [{ type: Ready, status: "True" }] }
---
apiVersion: v1
kind: Namespace
metadata: { name: search, labels: { team: growth } }
---
apiVersion: v1
kind: Service
metadata: { name: index, namespace: search }
spec:
  clusterIP: 10.96.0.105
  selector: { app: index }
  ports: [{ port: 9200, targetPort: 9200 }]
---
apiVersion: v1
kind: Pod
metadata:
  name: index-0
  namespace: search
  labels: { app: index }
  ownerReferences: [{ apiVersion: apps/v1, kind: StatefulSet, name: index, controller: true }]
spec:
  nodeName: node-a
  containers:
    - name: index
      image: index
      ports: [{ containerPort: 9200 }, { containerPort: 9102 }]
status: { phase: Running, podIP: 10.244.1.45, conditions: [{ type: Ready, status: "True" }] }
---
apiVersion: v1
kind: Namespace
metadata: { name: shipping, labels: { team: logistics } }
---
apiVersion: v1
kind: Pod
metadata:
  name: parcels-84d6c9f7b5-h2v6m
  namespace: shipping
  labels: { app: parcels, pod-template-hash: 84d6c9f7b5 }
  ownerReferences: [{ apiVersion: apps/v1, kind: ReplicaSet, name: parcels-84d6c9f7b5, controller: true }]
spec:
  nodeName: node-b
  containers:
    - name: parcels
      image: parcels
      ports: [{ containerPort: 9102 }]
      env:
        - { name: PROFILES_URL, value: "http://profiles.accounts:8080" }
status: { phase: Running, podIP: 10.244.2.46, conditions: [{ type: Ready, status: "True" }] }
---
apiVersion: v1
kind: Namespace
metadata: { name: support, labels: { team: customers } }
---
apiVersion: v1
kind: Service
metadata: { name: helpdesk, namespace: support }
spec:
  clusterIP: 10.96.0.107
  selector: { app: helpdesk }
  ports: [{ port: 8080, targetPort: 8080 }]
---
apiVersion: v1
kind: Pod
metadata:
  name: helpdesk-69f5b8d7c4-c5q8j
  namespace: support
  labels: { app: helpdesk, pod-template-hash: 69f5b8d7c4 }
  ownerReferences: [{ apiVersion: apps/v1, kind: ReplicaSet, name: helpdesk-69f5b8d7c4, controller: true }]
spec:
  nodeName: node-a
  containers:
    - name: helpdesk
      image: helpdesk
      ports: [{ containerPort: 8080 }, { containerPort: 9102 }]
      env:
        - { name: INVOICES_URL, value: "http://invoices.billing:8080" }
status: { phase: Running, podIP: 10.244.1.47, conditions: [{ type: Ready, status: "True" }] }
---
apiVersion: v1
kind: Namespace
metadata: { name: monitoring, labels: { team: platform } }
---
apiVersion: v1
kind: Pod
metadata:
  name: prometheus-0
  namespace: monitoring
  labels: { app: prometheus }
  ownerReferences: [{ apiVersion: apps/v1, kind: StatefulSet, name: prometheus, controller: true }]
spec:
  nodeName: node-b
  containers:
    - name: prometheus
      image: prometheus
status: { phase: Running, podIP: 10.244.2.48, conditions: [{ type: Ready, status: "True" }] }
---
apiVersion: v1
kind: Pod
metadata:
  name: exporter-58c7d9f6b4-n6s2k
  namespace: analytics
  labels: { app: exporter, pod-template-hash: 58c7d9f6b4 }
  ownerReferences: [{ apiVersion: apps/v1, kind: ReplicaSet, name: exporter-58c7d9f6b4, controller: true }]
spec:
  nodeName: node-a
  containers:
    - name: exporter
      image: exporter
      env:
        - { name: SEARCH_URL, value: "http://index.search:9200" }
status: { phase: Running, podIP: 10.244.1.49, conditions: [{ type: Ready, status: "True" }] }
---
apiVersion: v1
kind: Service
metadata: { name: kubernetes, namespace: default }
spec:
  clusterIP: 10.96.0.1
  ports: [{ name: https, port: 443, targetPort: 6443 }]
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: { name: kubernetes, namespace: default, labels: { kubernetes.io/service-name: kubernetes } }
addressType: IPv4
endpoints: [{ addresses: [172.18.0.1] }]
ports: [{ name: https, port: 6443 }]
