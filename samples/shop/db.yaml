# Two database pods, each with a DNS name under a headless Service.
apiVersion: v1
kind: Service
metadata:
  creationTimestamp: "2026-10-05T08:12:31Z"
  labels:
    app: db
  name: db
  namespace: shop
  uid: fefbf63c-7f24-413a-a89e-5cf0007e3083
spec:
  clusterIP: None
  clusterIPs:
    - None
  internalTrafficPolicy: Cluster
  ipFamilies:
    - IPv4
  ipFamilyPolicy: SingleStack
  ports:
    - name: pg
      port: 5432
      protocol: TCP
      targetPort: pg
  selector:
    app: db
  sessionAffinity: None
  type: ClusterIP
status:
  loadBalancer: {}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  creationTimestamp: "2026-10-05T08:12:31Z"
  labels:
    app: db
  name: db
  namespace: shop
  uid: 4e72d572-3860-4619-a31c-f952deda1b33
spec:
  replicas: 2
  selector:
    matchLabels:
      app: db
  serviceName: db
  template:
    metadata:
      labels:
        app: db
    spec:
      containers:
        - image: docker.io/library/postgres:17.6
          name: postgres
          ports:
            - containerPort: 5432
              name: pg
              protocol: TCP
      dnsPolicy: ClusterFirst
      restartPolicy: Always
status:
  currentReplicas: 2
  observedGeneration: 1
  readyReplicas: 2
  replicas: 2
---
apiVersion: v1
kind: Pod
metadata:
  creationTimestamp: "2026-10-05T08:12:31Z"
  generateName: db-
  labels:
    app: db
    apps.kubernetes.io/pod-index: "0"
    controller-revision-hash: db-6cbd9f7d4b
    statefulset.kubernetes.io/pod-name: db-0
  name: db-0
  namespace: shop
  ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: StatefulSet
      name: db
      uid: 4e72d572-3860-4619-a31c-f952deda1b33
  uid: 9c1bd866-a9cf-4f0c-a722-22c1bfdaa6ce
spec:
  containers:
    - image: docker.io/library/postgres:17.6
      name: postgres
      ports:
        - containerPort: 5432
          name: pg
          protocol: TCP
  dnsPolicy: ClusterFirst
  restartPolicy: Always
  hostname: db-0
  subdomain: db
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
  podIP: 10.244.1.20
  podIPs:
    - ip: 10.244.1.20
  startTime: "2026-10-05T08:12:31Z"
---
apiVersion: v1
kind: Pod
metadata:
  creationTimestamp: "2026-10-05T08:12:31Z"
  generateName: db-
  labels:
    app: db
    apps.kubernetes.io/pod-index: "1"
    controller-revision-hash: db-6cbd9f7d4b
    statefulset.kubernetes.io/pod-name: db-1
  name: db-1
  namespace: shop
  ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: StatefulSet
      name: db
      uid: 4e72d572-3860-4619-a31c-f952deda1b33
  uid: 228f9dc3-f7a0-4b4c-aa8e-7bd0535bbf22
spec:
  containers:
    - image: docker.io/library/postgres:17.6
      name: postgres
      ports:
        - containerPort: 5432
          name: pg
          protocol: TCP
  dnsPolicy: ClusterFirst
  restartPolicy: Always
  hostname: db-1
  subdomain: db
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
  podIP: 10.244.2.20
  podIPs:
    - ip: 10.244.2.20
  startTime: "2026-10-05T08:12:31Z"
