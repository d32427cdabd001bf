# A new service for the closed shop of samples/review.
apiVersion: apps/v1
kind: Deployment
metadata: { name: billing, namespace: shop }
spec:
  selector: { matchLabels: { app: billing } }
  template:
    metadata: { labels: { app: billing } }
    spec:
      containers: [{ name: billing, image: billing, ports: [{ containerPort: 8080 }] }]
