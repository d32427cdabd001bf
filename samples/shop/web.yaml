# The web tier: three ready pods and a canary that is not ready, behind a ClusterIP and a headless Service.
apiVersion: v1
kind: Service
metadata:
  creationTimestamp: "2026-10-05T08:12:31Z"
  labels:
    app: web
  name: web
  namespace: shop
  uid: 0cacb580-ba48-4153-ada1-6eda44c240ab
spec:
  clusterIP: 10.96.0.20
  clusterIPs:
    - 10.96.0.20
  internalTrafficPolicy: Cluster
  ipFamilies:
    - IPv4
  ipFamilyPolicy: SingleStack
  ports:
    - name: http
      port: 80
      protocol: TCP
      targetPort: http
  selector:
    app: web
  sessionAffinity: None
  type: ClusterIP
status:
  loadBalancer: {}
---
apiVersion: v1
kind: Service
metadata:
  creationTimestamp: "2026-10-05T08:12:31Z"
  labels:
    app: web
  name: web-headless
  namespace: shop
  uid: 69f78785-ed8f-4a80-a9bd-431eba02eafa
spec:
  clusterIP: None
  clusterIPs:
    - None
  internalTrafficPolicy: Cluster
  ipFamilies:
    - IPv4
  ipFamilyPolicy: SingleStack
  ports:
    - name: http
      port: 8080
      protocol: TCP
      targetPort: http
  selector:
    app: web
  sessionAffinity: None
  type: ClusterIP
status:
  loadBalancer: {}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  creationTimestamp: "2026-10-05T08:12:31Z"
  labels:
    app: web
    track: stable
  name: web
  namespace: shop
  uid: aa070c59-1539-482d-ab2e-d17303a3aa3a
spec:
  replicas: 3
  selector:
    matchLabels:
      app: web
      track: stable
  template:
    metadata:
      labels:
        app: web
        track: stable
    spec:
      containers:
        - image: registry.example.com/shop/web:2.4.0
          name: web
          ports:
            - containerPort: 8080
              name: http
              protocol: TCP
      dnsPolicy: ClusterFirst
      restartPolicy: Always
status:
  observedGeneration: 1
  replicas: 3
  readyReplicas: 3
  updatedReplicas: 3
---
apiVersion: apps/v1
kind: ReplicaSet
metadata:
  creationTimestamp: "2026-10-05T08:12:31Z"
  labels:
    app: web
    track: stable
    pod-template-hash: 7c5d8f6b94
  name: web-7c5d8f6b94
  namespace: shop
  ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: Deployment
      name: web
      uid: aa070c59-1539-482d-ab2e-d17303a3aa3a
  uid: 5e6f9095-ce14-430e-a36c-f55253e6cb73
spec:
  replicas: 3
  selector:
    matchLabels:
      app: web
      track: stable
      pod-template-hash: 7c5d8f6b94
  template:
    metadata:
      labels:
        app: web
        track: stable
        pod-template-hash: 7c5d8f6b94
    spec:
      containers:
        - image: registry.example.com/shop/web:2.4.0
          name: web
          ports:
            - containerPort: 8080
              name: http
              protocol: TCP
      dnsPolicy: ClusterFirst
      restartPolicy: Always
status:
  observedGeneration: 1
  replicas: 3
  readyReplicas: 3
---
apiVersion: v1
kind: Pod
metadata:
  creationTimestamp: "2026-10-05T08:12:31Z"
  generateName: web-7c5d8f6b94-
  labels:
    app: web
    track: stable
    pod-template-hash: 7c5d8f6b94
  name: web-7c5d8f6b94-2mkxr
  namespace: shop
  ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: ReplicaSet
      name: web-7c5d8f6b94
      uid: 5e6f9095-ce14-430e-a36c-f55253e6cb73
  uid: ce316538-110e-4873-a274-d3c521ddf399
spec:
  containers:
    - image: registry.example.com/shop/web:2.4.0
      name: web
      ports:
        - containerPort: 8080
          name: http
          protocol: TCP
  dnsPolicy: ClusterFirst
  restartPolicy: Always
  nodeName: node-a
status:
  conditions:
    - lastTransitionTime: "2026-10-05T08:12:31Z"
      status: "True"
      type: PodScheduled
    - lastTransitionTime: "2026-10-05T08:12:31Z"
      status: "True"
      type: Ready
  hostIP: 172.18.0.2
  hostIPs:
    - ip: 172.18.0.2
  phase: Running
  podIP: 10.244.1.5
  podIPs:
    - ip: 10.244.1.5
  startTime: "2026-10-05T08:12:31Z"
---
apiVersion: v1
kind: Pod
metadata:
  creationTimestamp: "2026-10-05T08:12:31Z"
  generateName: web-7c5d8f6b94-
  labels:
    app: web
    track: stable
    pod-template-hash: 7c5d8f6b94
  name: web-7c5d8f6b94-9tqlb
  namespace: shop
  ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: ReplicaSet
      name: web-7c5d8f6b94
      uid: 5e6f9095-ce14-430e-a36c-f55253e6cb73
  uid: d5fcc2b2-d023-4be5-aa24-6f67a5a4a4b0
spec:
  containers:
    - image: registry.example.com/shop/web:2.4.0
      name: web
      ports:
        - containerPort: 8080
          name: http
          protocol: TCP
  dnsPolicy: ClusterFirst
  restartPolicy: Always
  nodeName: node-a
status:
  conditions:
    - lastTransitionTime: "2026-10-05T08:12:31Z"
      status: "True"
      type: PodScheduled
    - lastTransitionTime: "2026-10-05T08:12:31Z"
      status: "True"
      type: Ready
  hostIP: 172.18.0.2
  hostIPs:
    - ip: 172.18.0.2
  phase: Running
  podIP: 10.244.1.6
  podIPs:
    - ip: 10.244.1.6
  startTime: "2026-10-05T08:12:31Z"
---
apiVersion: v1
kind: Pod
metadata:
  creationTimestamp: "2026-10-05T08:12:31Z"
  generateName: web-7c5d8f6b94-
  labels:
    app: web
    track: stable
    pod-template-hash: 7c5d8f6b94
  name: web-7c5d8f6b94-zd4hn
  namespace: shop
  ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: ReplicaSet
      name: web-7c5d8f6b94
      uid: 5e6f9095-ce14-430e-a36c-f55253e6cb73
  uid: 41ec02d6-e07f-439b-a0cf-6b943ae350f1
spec:
  containers:
    - image: registry.example.com/shop/web:2.4.0
      name: web
      ports:
        - containerPort: 8080
          name: http
          protocol: TCP
  dnsPolicy: ClusterFirst
  restartPolicy: Always
  nodeName: node-b
status:
  conditions:
    - lastTransitionTime: "2026-10-05T08:12:31Z"
      status: "True"
      type: PodScheduled
    - lastTransitionTime: "2026-10-05T08:12:31Z"
      status: "True"
      type: Ready
  hostIP: 172.18.0.3
  hostIPs:
    - ip: 172.18.0.3
  phase: Running
  podIP: 10.244.2.7
  podIPs:
    - ip: 10.244.2.7
  startTime: "2026-10-05T08:12:31Z"
---
apiVersion: apps/v1
kind: Deployment
metadata:
  creationTimestamp: "2026-10-05T08:12:31Z"
  labels:
    app: web
    track: canary
  name: web-canary
  namespace: shop
  uid: acbf2680-ac23-41ca-a07d-dc66969fd3cf
spec:
  replicas: 1
  selector:
    matchLabels:
      app: web
      track: canary
  template:
    metadata:
      labels:
        app: web
        track: canary
    spec:
      containers:
        - image: registry.example.com/shop/web:2.5.0-rc1
          name: web
          ports:
            - containerPort: 8080
              name: http
              protocol: TCP
      dnsPolicy: ClusterFirst
      restartPolicy: Always
status:
  observedGeneration: 1
  replicas: 1
  updatedReplicas: 1
---
apiVersion: apps/v1
kind: ReplicaSet
metadata:
  creationTimestamp: "2026-10-05T08:12:31Z"
  labels:
    app: web
    track: canary
    pod-template-hash: 5f7b9d4c68
  name: web-canary-5f7b9d4c68
  namespace: shop
  ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: Deployment
      name: web-canary
      uid: acbf2680-ac23-41ca-a07d-dc66969fd3cf
  uid: 53307be3-dc37-4c19-a878-fb0968aa94f5
spec:
  replicas: 1
  selector:
    matchLabels:
      app: web
      track: canary
      pod-template-hash: 5f7b9d4c68
  template:
    metadata:
      labels:
        app: web
        track: canary
        pod-template-hash: 5f7b9d4c68
    spec:
      containers:
        - image: registry.example.com/shop/web:2.5.0-rc1
          name: web
          ports:
            - containerPort: 8080
              name: http
              protocol: TCP
      dnsPolicy: ClusterFirst
      restartPolicy: Always
status:
  observedGeneration: 1
  replicas: 1
---
apiVersion: v1
kind: Pod
metadata:
  creationTimestamp: "2026-10-05T08:12:31Z"
  generateName: web-canary-5f7b9d4c68-
  labels:
    app: web
    track: canary
    pod-template-hash: 5f7b9d4c68
  name: web-canary-5f7b9d4c68-w6c8j
  namespace: shop
  ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: ReplicaSet
      name: web-canary-5f7b9d4c68
      uid: 53307be3-dc37-4c19-a878-fb0968aa94f5
  uid: f5e2e89b-8a43-4904-a4ca-176c572a2b81
spec:
  containers:
    - image: registry.example.com/shop/web:2.5.0-rc1
      name: web
      ports:
        - containerPort: 8080
          name: http
          protocol: TCP
  dnsPolicy: ClusterFirst
  restartPolicy: Always
  nodeName: node-b
status:
  conditions:
    - lastTransitionTime: "2026-10-05T08:12:31Z"
      status: "True"
      type: PodScheduled
    - lastTransitionTime: "2026-10-05T08:12:31Z"
      status: "False"
      type: Ready
      reason: ContainersNotReady
  hostIP: 172.18.0.3
  hostIPs:
    - ip: 172.18.0.3
  phase: Running
  podIP: 10.244.2.8
  podIPs:
    - ip: 10.244.2.8
  startTime: "2026-10-05T08:12:31Z"
