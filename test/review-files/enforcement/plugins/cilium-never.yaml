apiVersion: v1
kind: Pod
metadata:
  name: cilium-control-1
  namespace: kube-system
  uid: agent-control-1
  labels: {k8s-app: cilium}
  ownerReferences:
  - {apiVersion: apps/v1, kind: DaemonSet, name: cilium, uid: agent, controller: true}
spec:
  hostNetwork: true
  containers:
  - {name: cilium-agent, image: 'cilium/cilium:v1.19.4'}
  nodeName: control-1
status:
  phase: Running
  podIP: 10.8.0.5
  hostIP: 10.8.0.5
  conditions:
  - {type: Ready, status: 'True'}
---
apiVersion: v1
kind: Pod
metadata:
  name: cilium-node-1
  namespace: kube-system
  uid: agent-node-1
  labels: {k8s-app: cilium}
  ownerReferences:
  - {apiVersion: apps/v1, kind: DaemonSet, name: cilium, uid: agent, controller: true}
spec:
  hostNetwork: true
  containers:
  - {name: cilium-agent, image: 'cilium/cilium:v1.19.4'}
  nodeName: node-1
status:
  phase: Running
  podIP: 10.8.0.11
  hostIP: 10.8.0.11
  conditions:
  - {type: Ready, status: 'True'}
---
apiVersion: v1
kind: Pod
metadata:
  name: cilium-node-2
  namespace: kube-system
  uid: agent-node-2
  labels: {k8s-app: cilium}
  ownerReferences:
  - {apiVersion: apps/v1, kind: DaemonSet, name: cilium, uid: agent, controller: true}
spec:
  hostNetwork: true
  containers:
  - {name: cilium-agent, image: 'cilium/cilium:v1.19.4'}
  nodeName: node-2
status:
  phase: Running
  podIP: 10.8.0.12
  hostIP: 10.8.0.12
  conditions:
  - {type: Ready, status: 'True'}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: cilium, namespace: kube-system, uid: agent}
spec:
  selector:
    matchLabels: {k8s-app: cilium}
  template:
    metadata:
      labels: {k8s-app: cilium}
    spec:
      hostNetwork: true
      containers:
      - {name: cilium-agent, image: 'cilium/cilium:v1.19.4'}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: cilium-config, namespace: kube-system, uid: cilium-config}
data: {enable-policy: never}
