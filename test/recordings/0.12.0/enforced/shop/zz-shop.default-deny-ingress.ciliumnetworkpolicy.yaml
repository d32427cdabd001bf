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
      deny 45f93d3e shop/web → shop/hot:60999
      deny 5be3e521 shop/web → shop/hot:43307
      deny 757b1329 shop/hot → 10.30.0.9:443
      deny 77ee5603 shop/hot → 10.30.0.5:443
      deny 9a10da00 shop/web → shop/hot:34611
      deny a1ad44e1 shop/web → shop/hot:32768
      deny d889e214 shop/web → shop/hot:39020
      deny f24909f2 public clients → shop/hot:9200
      deny fc4b061e shop/hot → 10.30.0.3:443
      except shop/web -> shop/db | from="* -> shop/db"
      wait 3983c3ec shop/web → shop/cold:34611 | since=2027-01-04
      wait 3983c3ec shop/web → shop/cold:39020 | since=2027-01-04
      wait 3983c3ec shop/web → shop/cold:43307 | since=2027-01-04
spec:
  endpointSelector: {}
  ingress:
    # an empty rule allows nothing, and makes this direction default deny
    - {} # rule 4413
