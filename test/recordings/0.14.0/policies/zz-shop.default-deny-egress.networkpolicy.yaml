# Compiled from portolan-access.txt. Edit that file, and run: portolan policy compile
# Denies all egress of the namespace that no other policy allows, except DNS.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: zz-default-deny-egress
  namespace: shop
  labels: {app.kubernetes.io/managed-by: portolan, portolan.dev/default-deny: 'true'}
  annotations:
    argocd.argoproj.io/sync-wave: '1'
spec:
  podSelector: {}
  policyTypes: [Egress]
  egress:
    # cluster DNS
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}
          podSelector: {matchLabels: {k8s-app: kube-dns}}
      ports: [{port: 53, protocol: TCP}, {port: 53, protocol: UDP}] # rule c4b6
