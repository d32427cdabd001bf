apiVersion: apps/v1
kind: Deployment
metadata: {name: db, namespace: pay}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec: {containers: [{name: db, image: db, ports: [{containerPort: 5432}]}]}
---
apiVersion: v1
kind: Service
metadata: {name: db, namespace: pay}
spec:
  selector: {app: db}
  ports: [{port: 5432}]
