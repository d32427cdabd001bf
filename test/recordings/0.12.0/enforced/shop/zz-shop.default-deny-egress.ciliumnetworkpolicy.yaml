# Denies all egress of the namespace that no other policy allows, except DNS.
apiVersion: cilium.io/v2
kind: CiliumNetworkPolicy
metadata:
  name: zz-default-deny-egress
  namespace: shop
  labels: {app.kubernetes.io/managed-by: portolan, portolan.dev/default-deny: 'true'}
  annotations:
    argocd.argoproj.io/sync-wave: '1'
spec:
  endpointSelector: {}
  egress:
    # cluster DNS
    - toEndpoints:
        - {matchLabels: {'k8s:k8s-app': kube-dns, 'k8s:io.kubernetes.pod.namespace': kube-system}}
      toPorts: [{ports: [{port: '53', protocol: TCP}, {port: '53', protocol: UDP}]}] # rule 8d72
