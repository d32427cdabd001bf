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
      allow shop/api -> 10.50.0.0/24:443
      deny ceb4a4ae edge/proxy → shop/db:9187
      deny shop/db -> internet
      group shop/role=reader
      wait 16b5527c shop/web → shop/db:9187 | since=2027-01-04
spec:
  podSelector: {}
  policyTypes: [Ingress]
