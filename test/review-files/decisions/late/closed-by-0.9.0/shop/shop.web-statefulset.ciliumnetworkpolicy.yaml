apiVersion: cilium.io/v2
kind: CiliumNetworkPolicy
metadata:
  name: web-statefulset
  namespace: shop
  labels: {app.kubernetes.io/managed-by: portolan}
  annotations: {portolan.dev/workload: StatefulSet/web}
spec:
  endpointSelector: {matchLabels: {'k8s:app': web}}
  egress:
    # shop/web → beacon.example.net:443: 520 connections from 2026-12-18 to 2026-12-30 [review 8abafc17] taken in bulk
    - toFQDNs: [{matchName: beacon.example.net}]
      toPorts: [{ports: [{port: '443', protocol: TCP}]}] # rule b85e
    # cluster DNS
    - toEndpoints:
        - {matchLabels: {'k8s:k8s-app': kube-dns, 'k8s:io.kubernetes.pod.namespace': kube-system}}
      toPorts:
        - ports: [{port: '53', protocol: TCP}, {port: '53', protocol: UDP}]
          rules: {dns: [{matchPattern: '*'}]} # rule f706
    # shop/web → shop/api:8080: 840 connections from 2026-12-10 to 2026-12-30 [review 45c6b920] taken in bulk
    - toEndpoints:
        - {matchLabels: {'k8s:app': api}}
      toPorts: [{ports: [{port: '8080', protocol: TCP}]}] # rule 8858
