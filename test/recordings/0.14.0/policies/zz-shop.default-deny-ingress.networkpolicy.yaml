# Compiled from portolan-access.txt. Edit that file, and run: portolan policy compile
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
      deny 33a15d3c shop/* → edge/proxy:1-65535/SCTP
      deny 3d9cd2d1 shop/* → edge/proxy:1-65535/UDP
      deny 548c4bc7 shop/web → files.example.net:443 (at 203.0.113.66)
      deny 7054e995 shop/* → edge/proxy:1-65535
      deny edge/* -> shop/db:5432
      wait febf6d34 shop/web → shop/db:5432 | since=2027-01-10
spec:
  podSelector: {}
  policyTypes: [Ingress]
