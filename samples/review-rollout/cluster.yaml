# Additions to samples/review: a scraper that three namespaces share, and a job that has not run.
apiVersion: apps/v1
kind: Deployment
metadata: { name: prometheus, namespace: monitoring }
spec:
  selector: { matchLabels: { app: prometheus } }
  template:
    metadata: { labels: { app: prometheus } }
    spec:
      containers: [{ name: prometheus, image: prometheus, ports: [{ containerPort: 9090 }] }]
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: pages, namespace: blog }
spec:
  selector: { matchLabels: { app: pages } }
  template:
    metadata: { labels: { app: pages } }
    spec:
      containers: [{ name: pages, image: pages, ports: [{ containerPort: 8080 }] }]
---
apiVersion: batch/v1
kind: CronJob
metadata: { name: invoices, namespace: shop }
spec:
  schedule: 0 3 28 * *
  jobTemplate:
    spec:
      template:
        metadata: { labels: { app: invoices } }
        spec:
          restartPolicy: Never
          containers: [{ name: invoices, image: invoices }]
