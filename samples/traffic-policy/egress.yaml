# Egress: only DNS and the database. Replies need no rule.
apiVersion: portolan.dev/v1alpha1
kind: TrafficPolicy
metadata:
  namespace: tenant
  name: egress
spec:
  rules:
    - name: dns
      action: Allow
      match:
        destinations: [10.0.0.53/32]
        protocols: [UDP, TCP]
        destinationPorts:
          - from: 53
    - name: database
      action: Allow
      match:
        paths: [Private]
        destinations: [10.0.2.0/24]
        protocols: [TCP]
        destinationPorts:
          - from: 5432
