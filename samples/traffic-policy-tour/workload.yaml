# The workload's interface on node-a, with an egress policy. Ingress uses the built-in policy.
apiVersion: portolan.dev/v1alpha1
kind: VPCAttachment
metadata:
  namespace: tenant
  name: workload
spec:
  vpc:
    name: blue
status:
  node: node-a
  hostInterface: host0
---
apiVersion: portolan.dev/v1alpha1
kind: TrafficPolicyBinding
metadata:
  namespace: tenant
  name: workload
spec:
  vpcAttachmentRef:
    name: workload
  egressPolicyRef:
    name: ping
