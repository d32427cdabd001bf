# Denies all ingress of the namespace that no other policy allows.
apiVersion: cilium.io/v2
kind: CiliumNetworkPolicy
metadata:
  name: zz-default-deny-ingress
  namespace: shop
  labels: {app.kubernetes.io/managed-by: portolan, portolan.dev/default-deny: 'true'}
  annotations:
    argocd.argoproj.io/sync-wave: '1'
    portolan.dev/decisions: |
      deny * -> shop/db
      except shop/hot -> shop/db | from="* -> shop/db"
      except shop/web -> shop/db | from="* -> shop/db"
spec:
  endpointSelector: {}
  ingress:
    # an empty rule allows nothing, and makes this direction default deny
    - {} # rule 4413
