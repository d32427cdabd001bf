# The network plugin of the shop in ../review. From 3.32, Calico enforces ClusterNetworkPolicy.
apiVersion: v1
kind: Pod
metadata:
  name: calico-node-7xk2p
  namespace: kube-system
  labels: { k8s-app: calico-node }
  ownerReferences: [{ apiVersion: apps/v1, kind: DaemonSet, name: calico-node, uid: calico-node, controller: true }]
spec:
  hostNetwork: true
  containers: [{ name: calico-node, image: "calico/node:v3.32.1" }]
status: { phase: Running, conditions: [{ type: Ready, status: "True" }] }
