---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: reports
  namespace: shop
  labels:
    app.kubernetes.io/name: reports
    app.kubernetes.io/instance: reports
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/version: 1.0.0
    helm.sh/chart: reports-1.0.0
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: reports
      app.kubernetes.io/instance: reports
  template:
    metadata:
      labels:
        app.kubernetes.io/name: reports
        app.kubernetes.io/instance: reports
        app.kubernetes.io/managed-by: Helm
        app.kubernetes.io/version: 1.0.0
        helm.sh/chart: reports-1.0.0
      annotations:
        prometheus.io/scrape: 'true'
        prometheus.io/port: '8080'
    spec:
      containers:
      - name: reports
        image: registry.example/reports:1.0.0
        env:
        - name: DATABASE_URL
          valueFrom:
            secretKeyRef:
              name: shop-db
              key: read-url
        - name: NATS_URL
          value: nats://nats.data:4222
        ports:
        - name: http
          containerPort: 8080
        readinessProbe:
          httpGet:
            port: http
            path: /healthz
---
apiVersion: v1
kind: Service
metadata:
  name: reports
  namespace: shop
  labels:
    app.kubernetes.io/name: reports
    app.kubernetes.io/instance: reports
spec:
  selector:
    app.kubernetes.io/name: reports
    app.kubernetes.io/instance: reports
  ports:
  - name: http
    port: 80
    targetPort: http
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: reports
  namespace: shop
spec:
  ingressClassName: traefik
  rules:
  - host: reports.example.com
    http:
      paths:
      - path: /
        pathType: Prefix
        backend:
          service:
            name: reports
            port:
              number: 80
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: worker
  namespace: shop
  labels:
    app.kubernetes.io/name: worker
    app.kubernetes.io/instance: worker
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/version: 1.0.0
    helm.sh/chart: worker-1.0.0
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: worker
      app.kubernetes.io/instance: worker
  template:
    metadata:
      labels:
        app.kubernetes.io/name: worker
        app.kubernetes.io/instance: worker
        app.kubernetes.io/managed-by: Helm
        app.kubernetes.io/version: 1.0.0
        helm.sh/chart: worker-1.0.0
      annotations:
        prometheus.io/scrape: 'true'
        prometheus.io/port: '8080'
    spec:
      containers:
      - name: worker
        image: registry.example/worker:1.1.0
        env:
        - name: DATABASE_URL
          valueFrom:
            secretKeyRef:
              name: shop-db
              key: url
        - name: NATS_URL
          value: nats://nats.data:4222
        - name: REDIS_SENTINEL
          value: redis.data:26379
        ports:
        - name: http
          containerPort: 8080
        readinessProbe:
          httpGet:
            port: http
            path: /healthz
