# System components: the API server as a Service, DNS, and kube-proxy on each node.
apiVersion: v1
kind: Service
metadata:
  creationTimestamp: "2026-10-05T08:12:31Z"
  labels:
    component: apiserver
    provider: kubernetes
  name: kubernetes
  namespace: default
  uid: 9f497437-a498-42a0-a50f-1c9822acd14b
spec:
  clusterIP: 10.96.0.1
  clusterIPs:
    - 10.96.0.1
  internalTrafficPolicy: Cluster
  ipFamilies:
    - IPv4
  ipFamilyPolicy: SingleStack
  ports:
    - name: https
      port: 443
      protocol: TCP
      targetPort: 6443
  sessionAffinity: None
  type: ClusterIP
status:
  loadBalancer: {}
---
apiVersion: v1
kind: Endpoints
metadata:
  creationTimestamp: "2026-10-05T08:12:31Z"
  labels:
    endpointslice.kubernetes.io/skip-mirror: "true"
  name: kubernetes
  namespace: default
  uid: e7970ab8-4a29-4b27-ad32-98353493ef18
subsets:
  - addresses:
      - ip: 172.18.0.2
    ports:
      - name: https
        port: 6443
        protocol: TCP
---
apiVersion: v1
kind: Service
metadata:
  creationTimestamp: "2026-10-05T08:12:31Z"
  labels:
    k8s-app: kube-dns
    kubernetes.io/name: CoreDNS
  name: kube-dns
  namespace: kube-system
  uid: 49b5af24-0ea1-4ddf-a705-d830fdd6d962
spec:
  clusterIP: 10.96.0.10
  clusterIPs:
    - 10.96.0.10
  internalTrafficPolicy: Cluster
  ipFamilies:
    - IPv4
  ipFamilyPolicy: SingleStack
  ports:
    - name: dns
      port: 53
      protocol: UDP
      targetPort: 53
    - name: dns-tcp
      port: 53
      protocol: TCP
      targetPort: 53
    - name: metrics
      port: 9153
      protocol: TCP
      targetPort: 9153
  selector:
    k8s-app: kube-dns
  sessionAffinity: None
  type: ClusterIP
status:
  loadBalancer: {}
---
apiVersion: v1
kind: ConfigMap
metadata:
  creationTimestamp: "2026-10-05T08:12:31Z"
  name: coredns
  namespace: kube-system
  uid: 6a705ae4-1fd0-4059-a11e-a4a457ccd35b
data:
  Corefile: |
    .:53 {
        errors
        health {
           lameduck 5s
        }
        ready
        kubernetes cluster.local in-addr.arpa ip6.arpa {
           pods insecure
           fallthrough in-addr.arpa ip6.arpa
           ttl 30
        }
        prometheus :9153
        forward . /etc/resolv.conf {
           max_concurrent 1000
        }
        cache 30
        loop
        reload
        loadbalance
    }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  creationTimestamp: "2026-10-05T08:12:31Z"
  labels:
    k8s-app: kube-dns
  name: coredns
  namespace: kube-system
  uid: b7fd5f7f-e7c4-48ce-ab5f-9bbb183c56ae
spec:
  replicas: 2
  selector:
    matchLabels:
      k8s-app: kube-dns
  template:
    metadata:
      labels:
        k8s-app: kube-dns
    spec:
      containers:
        - image: registry.k8s.io/coredns/coredns:v1.12.1
          name: coredns
          ports:
            - containerPort: 53
              name: dns
              protocol: UDP
            - containerPort: 53
              name: dns-tcp
              protocol: TCP
            - containerPort: 9153
              name: metrics
              protocol: TCP
      dnsPolicy: Default
      restartPolicy: Always
status:
  observedGeneration: 1
  replicas: 2
  readyReplicas: 2
  updatedReplicas: 2
---
apiVersion: apps/v1
kind: ReplicaSet
metadata:
  creationTimestamp: "2026-10-05T08:12:31Z"
  labels:
    k8s-app: kube-dns
    pod-template-hash: 668d6bf9bc
  name: coredns-668d6bf9bc
  namespace: kube-system
  ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: Deployment
      name: coredns
      uid: b7fd5f7f-e7c4-48ce-ab5f-9bbb183c56ae
  uid: 00a7cc48-6143-4d99-a47a-7a604467a4bc
spec:
  replicas: 2
  selector:
    matchLabels:
      k8s-app: kube-dns
      pod-template-hash: 668d6bf9bc
  template:
    metadata:
      labels:
        k8s-app: kube-dns
        pod-template-hash: 668d6bf9bc
    spec:
      containers:
        - image: registry.k8s.io/coredns/coredns:v1.12.1
          name: coredns
          ports:
            - containerPort: 53
              name: dns
              protocol: UDP
            - containerPort: 53
              name: dns-tcp
              protocol: TCP
            - containerPort: 9153
              name: metrics
              protocol: TCP
      dnsPolicy: Default
      restartPolicy: Always
status:
  observedGeneration: 1
  replicas: 2
  readyReplicas: 2
---
apiVersion: v1
kind: Pod
metadata:
  creationTimestamp: "2026-10-05T08:12:31Z"
  generateName: coredns-668d6bf9bc-
  labels:
    k8s-app: kube-dns
    pod-template-hash: 668d6bf9bc
  name: coredns-668d6bf9bc-4xk2p
  namespace: kube-system
  ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: ReplicaSet
      name: coredns-668d6bf9bc
      uid: 00a7cc48-6143-4d99-a47a-7a604467a4bc
  uid: 2bf78af1-2c00-46ab-a02e-8cfd50f4f216
spec:
  containers:
    - image: registry.k8s.io/coredns/coredns:v1.12.1
      name: coredns
      ports:
        - containerPort: 53
          name: dns
          protocol: UDP
        - containerPort: 53
          name: dns-tcp
          protocol: TCP
        - containerPort: 9153
          name: metrics
          protocol: TCP
  dnsPolicy: Default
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
  podIP: 10.244.1.2
  podIPs:
    - ip: 10.244.1.2
  startTime: "2026-10-05T08:12:31Z"
---
apiVersion: v1
kind: Pod
metadata:
  creationTimestamp: "2026-10-05T08:12:31Z"
  generateName: coredns-668d6bf9bc-
  labels:
    k8s-app: kube-dns
    pod-template-hash: 668d6bf9bc
  name: coredns-668d6bf9bc-h7tmd
  namespace: kube-system
  ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: ReplicaSet
      name: coredns-668d6bf9bc
      uid: 00a7cc48-6143-4d99-a47a-7a604467a4bc
  uid: 99e707ce-7851-47d3-a89d-73673fd9aa5d
spec:
  containers:
    - image: registry.k8s.io/coredns/coredns:v1.12.1
      name: coredns
      ports:
        - containerPort: 53
          name: dns
          protocol: UDP
        - containerPort: 53
          name: dns-tcp
          protocol: TCP
        - containerPort: 9153
          name: metrics
          protocol: TCP
  dnsPolicy: Default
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
  podIP: 10.244.2.2
  podIPs:
    - ip: 10.244.2.2
  startTime: "2026-10-05T08:12:31Z"
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  creationTimestamp: "2026-10-05T08:12:31Z"
  labels:
    k8s-app: kube-proxy
  name: kube-proxy
  namespace: kube-system
  uid: a8d5f0c7-328c-404e-a4d3-f49ecbac0325
spec:
  selector:
    matchLabels:
      k8s-app: kube-proxy
  template:
    metadata:
      labels:
        k8s-app: kube-proxy
    spec:
      containers:
        - image: registry.k8s.io/kube-proxy:v1.34.1
          name: kube-proxy
      dnsPolicy: ClusterFirst
      restartPolicy: Always
      hostNetwork: true
      tolerations:
        - operator: Exists
status:
  currentNumberScheduled: 2
  desiredNumberScheduled: 2
  numberReady: 2
  observedGeneration: 1
---
apiVersion: v1
kind: Pod
metadata:
  creationTimestamp: "2026-10-05T08:12:31Z"
  generateName: kube-proxy-
  labels:
    k8s-app: kube-proxy
    controller-revision-hash: 6d9c8b7f5c
    pod-template-generation: "1"
  name: kube-proxy-q8z4w
  namespace: kube-system
  ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: DaemonSet
      name: kube-proxy
      uid: a8d5f0c7-328c-404e-a4d3-f49ecbac0325
  uid: 1dd3fccf-d033-4997-ae2a-560211035b10
spec:
  containers:
    - image: registry.k8s.io/kube-proxy:v1.34.1
      name: kube-proxy
  dnsPolicy: ClusterFirst
  restartPolicy: Always
  hostNetwork: true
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
  podIP: 172.18.0.2
  podIPs:
    - ip: 172.18.0.2
  startTime: "2026-10-05T08:12:31Z"
---
apiVersion: v1
kind: Pod
metadata:
  creationTimestamp: "2026-10-05T08:12:31Z"
  generateName: kube-proxy-
  labels:
    k8s-app: kube-proxy
    controller-revision-hash: 6d9c8b7f5c
    pod-template-generation: "1"
  name: kube-proxy-v2nlc
  namespace: kube-system
  ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: DaemonSet
      name: kube-proxy
      uid: a8d5f0c7-328c-404e-a4d3-f49ecbac0325
  uid: 6d7e1b41-0e43-438e-aba1-47a10b75db4e
spec:
  containers:
    - image: registry.k8s.io/kube-proxy:v1.34.1
      name: kube-proxy
  dnsPolicy: ClusterFirst
  restartPolicy: Always
  hostNetwork: true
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
  podIP: 172.18.0.3
  podIPs:
    - ip: 172.18.0.3
  startTime: "2026-10-05T08:12:31Z"
