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
      deny 981cf2e2 edge/proxy → shop/db:15008
      group shop/role=reader
      wait 81ce4b8c shop/web → shop/db:15008 | since=2027-01-04
spec:
  podSelector: {}
  policyTypes: [Ingress]
