---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: 00-trial-ingress-shop.deployment.billing
  namespace: shop
  labels:
    portolan.dev/trial: shop.deployment.billing
  annotations:
    portolan.dev/until: "2026-12-22T06:00:00Z"
    portolan.dev/trial-subject: shop/Deployment/billing
    portolan.dev/trial-ports: 8080/TCP
spec:
  podSelector:
    matchLabels:
      app: billing
  policyTypes:
    - Ingress
  ingress:
    - ports:
        - protocol: TCP
          port: 8080
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: 00-trial-egress-shop.deployment.billing
  namespace: shop
  labels:
    portolan.dev/trial: shop.deployment.billing
  annotations:
    portolan.dev/until: "2026-12-22T06:00:00Z"
    portolan.dev/trial-subject: shop/Deployment/billing
    portolan.dev/trial-ports: 8080/TCP
spec:
  podSelector:
    matchLabels:
      app: billing
  policyTypes:
    - Egress
  egress:
    - to:
        - namespaceSelector: {}
        - ipBlock:
            cidr: 0.0.0.0/0
            except:
              - 169.254.0.0/16
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: 00-trial-from-shop.deployment.billing
  namespace: shop
  labels:
    portolan.dev/trial: shop.deployment.billing
  annotations:
    portolan.dev/until: "2026-12-22T06:00:00Z"
    portolan.dev/trial-subject: shop/Deployment/billing
    portolan.dev/trial-ports: 8080/TCP
spec:
  podSelector: {}
  policyTypes:
    - Ingress
  ingress:
    - from:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: shop
          podSelector:
            matchLabels:
              app: billing
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: 00-trial-to-shop.deployment.billing
  namespace: shop
  labels:
    portolan.dev/trial: shop.deployment.billing
  annotations:
    portolan.dev/until: "2026-12-22T06:00:00Z"
    portolan.dev/trial-subject: shop/Deployment/billing
    portolan.dev/trial-ports: 8080/TCP
spec:
  podSelector: {}
  policyTypes:
    - Egress
  egress:
    - to:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: shop
          podSelector:
            matchLabels:
              app: billing
      ports:
        - protocol: TCP
          port: 8080
