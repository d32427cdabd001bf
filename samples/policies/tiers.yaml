# Admin policies, evaluated before and after NetworkPolicies.
apiVersion: policy.networking.k8s.io/v1alpha1
kind: AdminNetworkPolicy
metadata:
  name: platform
spec:
  priority: 10
  subject:
    namespaces:
      matchLabels:
        team: shop
  ingress:
    - name: monitoring-is-for-the-shop-to-say
      action: Pass
      from:
        - namespaces:
            matchLabels:
              team: platform
    - name: no-ssh
      action: Deny
      from:
        - namespaces: {}
      ports:
        - portNumber:
            protocol: TCP
            port: 22
---
apiVersion: policy.networking.k8s.io/v1alpha1
kind: BaselineAdminNetworkPolicy
metadata:
  name: default
spec:
  subject:
    namespaces:
      matchLabels:
        team: platform
  ingress:
    - name: platform-is-closed
      action: Deny
      from:
        - namespaces:
            matchLabels:
              team: shop
