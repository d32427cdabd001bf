# Denies all ingress of the namespace that no other policy allows.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: zz-default-deny-ingress
  namespace: edge
  labels: {app.kubernetes.io/managed-by: portolan, portolan.dev/default-deny: 'true'}
  annotations:
    argocd.argoproj.io/sync-wave: '1'
    portolan.dev/decisions: |
      deny 981cf2e2 edge/proxy → shop/db:15008
spec:
  podSelector: {}
  policyTypes: [Ingress]
