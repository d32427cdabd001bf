# Enforces the guarantee: never * -> shop/db
# portolan policy review rewrites this file when the exceptions change, so do not edit it.
apiVersion: cilium.io/v2
kind: CiliumClusterwideNetworkPolicy
metadata:
  name: never-any-to-shop-db-63b17782-1
  labels:
    app.kubernetes.io/managed-by: portolan
    portolan.dev/guarantee: 63b17782
  annotations:
    portolan.dev/guarantee: '* -> shop/db'
spec:
  endpointSelector:
    matchLabels:
      k8s:io.kubernetes.pod.namespace: shop
      app: db
  enableDefaultDeny:
    ingress: false
    egress: false
  ingressDeny:
    - fromEndpoints:
        - matchExpressions:
            - key: k8s:io.kubernetes.pod.namespace
              operator: Exists
            - key: k8s:io.kubernetes.pod.namespace
              operator: NotIn
              values:
                - shop
        - matchLabels:
            k8s:io.kubernetes.pod.namespace: shop
          matchExpressions:
            - key: app
              operator: NotIn
              values:
                - web
