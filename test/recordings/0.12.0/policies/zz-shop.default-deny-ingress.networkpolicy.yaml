# Denies all ingress of the namespace that no other policy allows.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: zz-default-deny-ingress
  namespace: shop
  labels: {app.kubernetes.io/managed-by: portolan, portolan.dev/default-deny: 'true'}
  annotations:
    argocd.argoproj.io/sync-wave: '1'
    portolan.dev/decisions: |
      deny 548c4bc7 shop/web → files.example.net:443 (at 203.0.113.66)
      deny febf6d34 shop/web → shop/db:5432
spec:
  podSelector: {}
  policyTypes: [Ingress]
