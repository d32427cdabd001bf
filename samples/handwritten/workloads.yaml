apiVersion: apps/v1
kind: Deployment
metadata: { name: hopper, namespace: mill }
spec:
  selector: { matchLabels: { app: hopper } }
  template:
    metadata: { labels: { app: hopper } }
    spec:
      containers:
        - { name: main, image: hopper }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: sifter, namespace: mill }
spec:
  selector: { matchLabels: { app: sifter } }
  template:
    metadata: { labels: { app: sifter } }
    spec:
      containers:
        - { name: main, image: sifter }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: grinder, namespace: mill }
spec:
  selector: { matchLabels: { app: grinder } }
  template:
    metadata: { labels: { app: grinder } }
    spec:
      containers:
        - { name: main, image: grinder, ports: [{ containerPort: 8080 }] }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: silo, namespace: mill }
spec:
  selector: { matchLabels: { app: silo } }
  template:
    metadata: { labels: { app: silo } }
    spec:
      containers:
        - { name: main, image: silo, ports: [{ containerPort: 5432 }] }
