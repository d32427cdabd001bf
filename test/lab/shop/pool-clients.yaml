# The clients of pools.yaml. Apply them once its servers are ready.
apiVersion: apps/v1
kind: Deployment
metadata: { name: billing, namespace: bank }
spec:
  selector: { matchLabels: { app: billing } }
  template:
    metadata: { labels: { app: billing } }
    spec:
      nodeName: node-b
      containers:
        - name: billing
          image: client:1
          command: [/usr/bin/python3, /app/client.py]
          env:
            - { name: BUSY, value: "redis://cache.bank:6379" }
            - { name: IDLE, valueFrom: { secretKeyRef: { name: servers, key: store } } }
          volumeMounts: [{ name: client, mountPath: /app }]
      volumes: [{ name: client, configMap: { name: client } }]
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: teller, namespace: bank }
spec:
  selector: { matchLabels: { app: teller } }
  template:
    metadata: { labels: { app: teller } }
    spec:
      nodeName: node-b
      containers:
        - name: teller
          image: client:1
          command: [/usr/bin/python3, /app/client.py]
          env:
            - { name: BUSY, value: "redis://store.bank:6379" }
          volumeMounts: [{ name: client, mountPath: /app }]
      volumes: [{ name: client, configMap: { name: client } }]
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: export, namespace: bank }
spec:
  selector: { matchLabels: { app: export } }
  template:
    metadata: { labels: { app: export } }
    spec:
      nodeName: node-b
      containers:
        - name: export
          image: client:1
          command: [/usr/bin/python3, /app/client.py]
          env:
            - { name: BUSY, value: "redis://cache.bank:6379" }
            - { name: CACHED, value: "http://payments.example.net:80" }
          volumeMounts: [{ name: client, mountPath: /app }]
      volumes: [{ name: client, configMap: { name: client } }]
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: audit, namespace: bank }
spec:
  selector: { matchLabels: { app: audit } }
  template:
    metadata: { labels: { app: audit } }
    spec:
      nodeName: node-a
      containers:
        - name: psql
          image: postgres:15
          command: [/bin/sh, -c]
          args:
            - |
              PATH=$(echo /usr/lib/postgresql/*/bin | cut -d' ' -f1):$PATH
              psql "$DATABASE" -Atc "select 'ok'" -c 'select pg_sleep(86400)' || echo failed
          env: [{ name: DATABASE, valueFrom: { secretKeyRef: { name: servers, key: database } } }]
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: legacy, namespace: bank }
spec:
  replicas: 0
  selector: { matchLabels: { app: legacy } }
  template:
    metadata: { labels: { app: legacy } }
    spec:
      containers: [{ name: legacy, image: "client:1" }]
