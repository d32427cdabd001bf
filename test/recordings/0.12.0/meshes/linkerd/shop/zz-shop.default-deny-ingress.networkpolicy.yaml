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
      allow shop/scraper -> shop/web:8080
      deny 322eb4bc edge/proxy → shop/db:4143
      group shop/role=reader
      wait 4be853a6 shop/web → shop/db:4143 | since=2027-01-04
spec:
  podSelector: {}
  policyTypes: [Ingress]
