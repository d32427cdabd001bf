---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: nats-statefulset
  namespace: data
  labels: {app.kubernetes.io/managed-by: portolan}
  annotations: {portolan.dev/workload: StatefulSet/nats}
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/component: nats
      app.kubernetes.io/instance: nats
      app.kubernetes.io/name: nats
  policyTypes: [Ingress, Egress]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: nats
              app.kubernetes.io/instance: nats
              app.kubernetes.io/name: nats
      ports: [{port: 4222}, {port: 8222}]
    - from:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: shop}}
          podSelector: {matchLabels: {app.kubernetes.io/instance: api, app.kubernetes.io/name: api}}
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: shop}}
          podSelector: {matchLabels: {app.kubernetes.io/instance: worker, app.kubernetes.io/name: worker}}
      ports: [{port: 4222}]
  egress:
    - to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: nats
              app.kubernetes.io/instance: nats
              app.kubernetes.io/name: nats
      ports: [{port: 4222}, {port: 8222}]
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}
          podSelector: {matchLabels: {k8s-app: kube-dns}}
      ports: [{port: 53, protocol: UDP}, {port: dns-tcp}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: postgresql-primary-statefulset
  namespace: data
  labels: {app.kubernetes.io/managed-by: portolan}
  annotations: {portolan.dev/workload: StatefulSet/postgresql-primary}
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/component: primary
      app.kubernetes.io/instance: postgresql
      app.kubernetes.io/name: postgresql
  policyTypes: [Ingress, Egress]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: pg_dumpall
              app.kubernetes.io/instance: postgresql
              app.kubernetes.io/name: postgresql
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: primary
              app.kubernetes.io/instance: postgresql
              app.kubernetes.io/name: postgresql
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: read
              app.kubernetes.io/instance: postgresql
              app.kubernetes.io/name: postgresql
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: shop}}
          podSelector: {matchLabels: {app.kubernetes.io/instance: api, app.kubernetes.io/name: api}}
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: shop}}
          podSelector: {matchLabels: {app.kubernetes.io/instance: worker, app.kubernetes.io/name: worker}}
      ports: [{port: 5432}]
  egress:
    - to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: primary
              app.kubernetes.io/instance: postgresql
              app.kubernetes.io/name: postgresql
      ports: [{port: 5432}]
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}
          podSelector: {matchLabels: {k8s-app: kube-dns}}
      ports: [{port: 53, protocol: UDP}, {port: dns-tcp}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: postgresql-read-statefulset
  namespace: data
  labels: {app.kubernetes.io/managed-by: portolan}
  annotations: {portolan.dev/workload: StatefulSet/postgresql-read}
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/component: read
      app.kubernetes.io/instance: postgresql
      app.kubernetes.io/name: postgresql
  policyTypes: [Ingress, Egress]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: read
              app.kubernetes.io/instance: postgresql
              app.kubernetes.io/name: postgresql
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: shop}}
          podSelector: {matchLabels: {app.kubernetes.io/instance: api, app.kubernetes.io/name: api}}
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: shop}}
          podSelector: {matchLabels: {app.kubernetes.io/instance: worker, app.kubernetes.io/name: worker}}
      ports: [{port: 5432}]
  egress:
    - to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: primary
              app.kubernetes.io/instance: postgresql
              app.kubernetes.io/name: postgresql
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: read
              app.kubernetes.io/instance: postgresql
              app.kubernetes.io/name: postgresql
      ports: [{port: 5432}]
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}
          podSelector: {matchLabels: {k8s-app: kube-dns}}
      ports: [{port: 53, protocol: UDP}, {port: dns-tcp}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: redis-node-statefulset
  namespace: data
  labels: {app.kubernetes.io/managed-by: portolan}
  annotations: {portolan.dev/workload: StatefulSet/redis-node}
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/component: node
      app.kubernetes.io/instance: redis
      app.kubernetes.io/name: redis
  policyTypes: [Ingress, Egress]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: node
              app.kubernetes.io/instance: redis
              app.kubernetes.io/name: redis
      ports: [{port: 6379}, {port: 26379}]
    - from:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}
          podSelector:
            matchLabels:
              app.kubernetes.io/component: server
              app.kubernetes.io/instance: prometheus
              app.kubernetes.io/name: prometheus
      ports: [{port: 9121}]
    - from:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: shop}}
          podSelector: {matchLabels: {app.kubernetes.io/instance: api, app.kubernetes.io/name: api}}
      ports: [{port: 6379}, {port: 26379}]
  egress:
    - to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: node
              app.kubernetes.io/instance: redis
              app.kubernetes.io/name: redis
      ports: [{port: 6379}, {port: 26379}]
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}
          podSelector: {matchLabels: {k8s-app: kube-dns}}
      ports: [{port: 53, protocol: UDP}, {port: dns-tcp}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: zz-default-deny-egress
  namespace: data
  labels: {app.kubernetes.io/managed-by: portolan, portolan.dev/default-deny: 'true'}
  annotations: {argocd.argoproj.io/sync-wave: '1'}
spec:
  podSelector: {}
  policyTypes: [Egress]
  egress:
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}
          podSelector: {matchLabels: {k8s-app: kube-dns}}
      ports: [{port: 53, protocol: UDP}, {port: dns-tcp}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: zz-default-deny-ingress
  namespace: data
  labels: {app.kubernetes.io/managed-by: portolan, portolan.dev/default-deny: 'true'}
  annotations: {argocd.argoproj.io/sync-wave: '1'}
spec:
  podSelector: {}
  policyTypes: [Ingress]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: prometheus-alertmanager-statefulset
  namespace: monitoring
  labels: {app.kubernetes.io/managed-by: portolan}
  annotations: {portolan.dev/workload: StatefulSet/prometheus-alertmanager}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/instance: prometheus, app.kubernetes.io/name: alertmanager}
  policyTypes: [Ingress, Egress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {app.kubernetes.io/instance: prometheus, app.kubernetes.io/name: alertmanager}
      ports: [{port: 9093}, {port: 9094}, {port: 9094, protocol: UDP}]
  egress:
    - to:
        - ipBlock: {cidr: 0.0.0.0/0}
        - ipBlock: {cidr: '::/0'}
      ports: [{port: 8443}]
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}
          podSelector: {matchLabels: {k8s-app: kube-dns}}
      ports: [{port: 53, protocol: UDP}, {port: dns-tcp}]
    - to:
        - podSelector:
            matchLabels: {app.kubernetes.io/instance: prometheus, app.kubernetes.io/name: alertmanager}
      ports: [{port: 9093}, {port: 9094}, {port: 9094, protocol: UDP}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: prometheus-server-deployment
  namespace: monitoring
  labels: {app.kubernetes.io/managed-by: portolan}
  annotations: {portolan.dev/workload: Deployment/prometheus-server}
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/component: server
      app.kubernetes.io/instance: prometheus
      app.kubernetes.io/name: prometheus
  policyTypes: [Egress]
  egress:
    - to:
        - ipBlock: {cidr: 192.168.77.1/32}
      ports: [{port: 6443}]
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: data}}
          podSelector:
            matchLabels:
              app.kubernetes.io/component: node
              app.kubernetes.io/instance: redis
              app.kubernetes.io/name: redis
      ports: [{port: 9121}]
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}
          podSelector: {matchLabels: {k8s-app: kube-dns}}
      ports: [{port: 53, protocol: UDP}, {port: 9153}, {port: dns-tcp}]
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: shop}}
          podSelector: {matchLabels: {app.kubernetes.io/instance: api, app.kubernetes.io/name: api}}
      ports: [{port: 8080}]
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: traefik}}
          podSelector:
            matchLabels: {app.kubernetes.io/instance: traefik-traefik, app.kubernetes.io/name: traefik}
      ports: [{port: 9100}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: zz-default-deny-egress
  namespace: monitoring
  labels: {app.kubernetes.io/managed-by: portolan, portolan.dev/default-deny: 'true'}
  annotations: {argocd.argoproj.io/sync-wave: '1'}
spec:
  podSelector: {}
  policyTypes: [Egress]
  egress:
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}
          podSelector: {matchLabels: {k8s-app: kube-dns}}
      ports: [{port: 53, protocol: UDP}, {port: dns-tcp}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: zz-default-deny-ingress
  namespace: monitoring
  labels: {app.kubernetes.io/managed-by: portolan, portolan.dev/default-deny: 'true'}
  annotations: {argocd.argoproj.io/sync-wave: '1'}
spec:
  podSelector: {}
  policyTypes: [Ingress]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: api-deployment
  namespace: shop
  labels: {app.kubernetes.io/managed-by: portolan}
  annotations: {portolan.dev/workload: Deployment/api}
spec:
  podSelector: {matchLabels: {app.kubernetes.io/instance: api, app.kubernetes.io/name: api}}
  policyTypes: [Ingress, Egress]
  ingress:
    - from:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}
          podSelector:
            matchLabels:
              app.kubernetes.io/component: server
              app.kubernetes.io/instance: prometheus
              app.kubernetes.io/name: prometheus
        - podSelector: {matchLabels: {app.kubernetes.io/instance: web, app.kubernetes.io/name: web}}
      ports: [{port: 8080}]
  egress:
    - to:
        - ipBlock: {cidr: 198.51.100.10/32}
      ports: [{port: 443}]
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: data}}
          podSelector:
            matchLabels:
              app.kubernetes.io/component: nats
              app.kubernetes.io/instance: nats
              app.kubernetes.io/name: nats
      ports: [{port: 4222}]
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: data}}
          podSelector:
            matchLabels:
              app.kubernetes.io/component: node
              app.kubernetes.io/instance: redis
              app.kubernetes.io/name: redis
      ports: [{port: 6379}, {port: 26379}]
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: data}}
          podSelector:
            matchLabels:
              app.kubernetes.io/component: primary
              app.kubernetes.io/instance: postgresql
              app.kubernetes.io/name: postgresql
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: data}}
          podSelector:
            matchLabels:
              app.kubernetes.io/component: read
              app.kubernetes.io/instance: postgresql
              app.kubernetes.io/name: postgresql
      ports: [{port: 5432}]
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}
          podSelector: {matchLabels: {k8s-app: kube-dns}}
      ports: [{port: 53, protocol: UDP}, {port: dns-tcp}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: web-deployment
  namespace: shop
  labels: {app.kubernetes.io/managed-by: portolan}
  annotations: {portolan.dev/workload: Deployment/web}
spec:
  podSelector: {matchLabels: {app.kubernetes.io/instance: web, app.kubernetes.io/name: web}}
  policyTypes: [Ingress, Egress]
  ingress:
    - from:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: traefik}}
          podSelector:
            matchLabels: {app.kubernetes.io/instance: traefik-traefik, app.kubernetes.io/name: traefik}
      ports: [{port: 8080}]
  egress:
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}
          podSelector: {matchLabels: {k8s-app: kube-dns}}
      ports: [{port: 53, protocol: UDP}, {port: dns-tcp}]
    - to:
        - podSelector: {matchLabels: {app.kubernetes.io/instance: api, app.kubernetes.io/name: api}}
      ports: [{port: 8080}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: worker-deployment
  namespace: shop
  labels: {app.kubernetes.io/managed-by: portolan}
  annotations: {portolan.dev/workload: Deployment/worker}
spec:
  podSelector: {matchLabels: {app.kubernetes.io/instance: worker, app.kubernetes.io/name: worker}}
  policyTypes: [Egress]
  egress:
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: data}}
          podSelector:
            matchLabels:
              app.kubernetes.io/component: nats
              app.kubernetes.io/instance: nats
              app.kubernetes.io/name: nats
      ports: [{port: 4222}]
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: data}}
          podSelector:
            matchLabels:
              app.kubernetes.io/component: primary
              app.kubernetes.io/instance: postgresql
              app.kubernetes.io/name: postgresql
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: data}}
          podSelector:
            matchLabels:
              app.kubernetes.io/component: read
              app.kubernetes.io/instance: postgresql
              app.kubernetes.io/name: postgresql
      ports: [{port: 5432}]
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}
          podSelector: {matchLabels: {k8s-app: kube-dns}}
      ports: [{port: 53, protocol: UDP}, {port: dns-tcp}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: zz-default-deny-egress
  namespace: shop
  labels: {app.kubernetes.io/managed-by: portolan, portolan.dev/default-deny: 'true'}
  annotations: {argocd.argoproj.io/sync-wave: '1'}
spec:
  podSelector: {}
  policyTypes: [Egress]
  egress:
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}
          podSelector: {matchLabels: {k8s-app: kube-dns}}
      ports: [{port: 53, protocol: UDP}, {port: dns-tcp}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: zz-default-deny-ingress
  namespace: shop
  labels: {app.kubernetes.io/managed-by: portolan, portolan.dev/default-deny: 'true'}
  annotations: {argocd.argoproj.io/sync-wave: '1'}
spec:
  podSelector: {}
  policyTypes: [Ingress]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: traefik-deployment
  namespace: traefik
  labels: {app.kubernetes.io/managed-by: portolan}
  annotations: {portolan.dev/workload: Deployment/traefik}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/instance: traefik-traefik, app.kubernetes.io/name: traefik}
  policyTypes: [Ingress, Egress]
  ingress:
    - ports: [{port: 8000}, {port: 8443}]
    - from:
        - ipBlock:
            cidr: 0.0.0.0/0
            except: [10.0.0.0/8, 100.64.0.0/10, 172.16.0.0/12, 192.168.0.0/16]
        - ipBlock: {cidr: '::/0', except: ['fc00::/7']}
      ports: [{port: 8000}]
    - from:
        - ipBlock: {cidr: 10.244.1.1/32}
        - ipBlock: {cidr: 192.168.77.11/32}
        - ipBlock: {cidr: 192.168.77.12/32}
      ports: [{port: 8000}]
    - from:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}
          podSelector:
            matchLabels:
              app.kubernetes.io/component: server
              app.kubernetes.io/instance: prometheus
              app.kubernetes.io/name: prometheus
      ports: [{port: 9100}]
  egress:
    - to:
        - ipBlock: {cidr: 192.168.77.1/32}
      ports: [{port: 6443}]
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}
          podSelector: {matchLabels: {k8s-app: kube-dns}}
      ports: [{port: 53, protocol: UDP}, {port: dns-tcp}]
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: shop}}
          podSelector: {matchLabels: {app.kubernetes.io/instance: web, app.kubernetes.io/name: web}}
      ports: [{port: 8080}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: zz-default-deny-egress
  namespace: traefik
  labels: {app.kubernetes.io/managed-by: portolan, portolan.dev/default-deny: 'true'}
  annotations: {argocd.argoproj.io/sync-wave: '1'}
spec:
  podSelector: {}
  policyTypes: [Egress]
  egress:
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}
          podSelector: {matchLabels: {k8s-app: kube-dns}}
      ports: [{port: 53, protocol: UDP}, {port: dns-tcp}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: zz-default-deny-ingress
  namespace: traefik
  labels: {app.kubernetes.io/managed-by: portolan, portolan.dev/default-deny: 'true'}
  annotations: {argocd.argoproj.io/sync-wave: '1'}
spec:
  podSelector: {}
  policyTypes: [Ingress]
