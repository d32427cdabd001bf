# A TrafficPolicy on the gateway's interface, with the status that the controller would write.
apiVersion: portolan.dev/v1alpha1
kind: TrafficPolicy
metadata: { name: gateway, namespace: payments }
spec:
  rules:
    - name: api
      action: Allow
      match: { protocols: [TCP], destinationPorts: [{ from: 9000 }] }
---
apiVersion: portolan.dev/v1alpha1
kind: VPCAttachment
metadata: { name: gateway, namespace: payments }
spec:
  vpc: { name: payments }
status: { node: node-b, hostInterface: gateway0, vpc: 1x9, vpcAttachment: "2" }
---
apiVersion: portolan.dev/v1alpha1
kind: TrafficPolicyBinding
metadata: { name: gateway, namespace: payments }
spec:
  vpcAttachmentRef: { name: gateway }
  ingressPolicyRef: { name: gateway }
status:
  conditions:
    - {
        type: Installed,
        status: "True",
        reason: Installed,
        message: Installed on node-b,
        lastTransitionTime: "2026-10-06T08:00:00Z",
      }
    - {
        type: Enforcing,
        status: "True",
        reason: Enforcing,
        message: node-b is in enforce mode,
        lastTransitionTime: "2026-10-06T08:00:00Z",
      }
