# Pods in shop with the annotation portolan.dev/attachment=web accept HTTP, and may reach DNS and PostgreSQL.
apiVersion: portolan.dev/v1alpha1
kind: VPCAttachment
metadata:
  namespace: shop
  name: web
spec: {}
---
apiVersion: portolan.dev/v1alpha1
kind: TrafficPolicy
metadata:
  namespace: shop
  name: web-ingress
spec:
  rules:
    - name: http
      action: Allow
      match:
        protocols: [TCP]
        destinationPorts:
          - from: 8080
---
apiVersion: portolan.dev/v1alpha1
kind: TrafficPolicy
metadata:
  namespace: shop
  name: web-egress
spec:
  rules:
    - name: dns
      action: Allow
      match:
        protocols: [UDP, TCP]
        destinationPorts:
          - from: 53
    - name: database
      action: Allow
      match:
        protocols: [TCP]
        destinationPorts:
          - from: 5432
---
apiVersion: portolan.dev/v1alpha1
kind: TrafficPolicyBinding
metadata:
  namespace: shop
  name: web
spec:
  vpcAttachmentRef:
    name: web
  ingressPolicyRef:
    name: web-ingress
  egressPolicyRef:
    name: web-egress
