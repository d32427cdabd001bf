# A change for samples/shop: the container port is renamed, but the Services still use targetPort: http.
apiVersion: apps/v1
kind: Deployment
metadata: { name: web, namespace: shop }
spec:
  replicas: 3
  selector:
    matchLabels: { app: web, track: stable }
  template:
    metadata:
      labels: { app: web, track: stable }
    spec:
      containers:
        - name: web
          image: registry.example.com/shop/web:2.4.1
          ports: [{ name: web, containerPort: 8080 }]
