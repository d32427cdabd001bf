---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: 00-trial
  namespace: shop
  labels:
    portolan.dev/trial: shop
    portolan.dev/rollout: "true"
  annotations:
    portolan.dev/until: "2027-01-13T05:46:21Z"
    portolan.dev/trial-subject: shop
spec:
  podSelector: {}
  policyTypes:
    - Ingress
    - Egress
  ingress:
    - {}
  egress:
    - {}
