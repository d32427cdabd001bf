apiVersion: apps/v1
kind: Deployment
metadata: { name: search, namespace: shop }
spec:
  selector: { matchLabels: { app: search } }
  template:
    metadata: { labels: { app: search, version: v41 } }
    spec:
      containers: [{ name: search, image: search, env: [{ name: DB_ADDR, value: "db:5432" }] }]
