apiVersion: cilium.io/v2
kind: CiliumNetworkPolicy
metadata:
  name: hot-deployment
  namespace: shop
  labels: {app.kubernetes.io/managed-by: portolan}
  annotations: {portolan.dev/workload: Deployment/hot}
spec:
  endpointSelector: {matchLabels: {'k8s:app': hot, 'k8s:role': search}}
  ingress:
    # shop/web → shop/hot:9200: 1260 connections from 2026-11-02 to 2026-11-22 [review 80e232cb] taken in bulk
    - fromEndpoints:
        - {matchLabels: {'k8s:app': web}}
      toPorts: [{ports: [{port: '9200', protocol: TCP}]}] # rule 7e6d
  egress:
    # shop/hot → cdn.example.net:443: 3780 connections from 2026-11-02 to 2026-11-22 [review 68a2d822] taken in bulk
    - toFQDNs: [{matchName: cdn.example.net}]
      toPorts: [{ports: [{port: '443', protocol: TCP}]}] # rule 6f0f
    # cluster DNS
    - toEndpoints:
        - {matchLabels: {'k8s:k8s-app': kube-dns, 'k8s:io.kubernetes.pod.namespace': kube-system}}
      toPorts:
        - ports: [{port: '53', protocol: TCP}, {port: '53', protocol: UDP}]
          rules: {dns: [{matchPattern: '*'}]} # rule f706
