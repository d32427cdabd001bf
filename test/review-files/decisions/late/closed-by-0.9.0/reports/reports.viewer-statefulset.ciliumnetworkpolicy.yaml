apiVersion: cilium.io/v2
kind: CiliumNetworkPolicy
metadata:
  name: viewer-statefulset
  namespace: reports
  labels: {app.kubernetes.io/managed-by: portolan}
  annotations: {portolan.dev/workload: StatefulSet/viewer}
spec:
  endpointSelector: {matchLabels: {'k8s:app': viewer}}
  egress:
    # cluster DNS
    - toEndpoints:
        - {matchLabels: {'k8s:k8s-app': kube-dns, 'k8s:io.kubernetes.pod.namespace': kube-system}}
      toPorts: [{ports: [{port: '53', protocol: TCP}, {port: '53', protocol: UDP}]}] # rule 8d72
    # reports/viewer → reports/store:8123: 840 connections from 2026-12-10 to 2026-12-30 [review 5488cba1] taken in bulk
    - toEndpoints:
        - {matchLabels: {'k8s:app': store}}
      toPorts: [{ports: [{port: '8123', protocol: TCP}]}] # rule d2a5
    # reports/viewer → shop/db:5432: 600 connections from 2026-12-16 to 2026-12-30 [review cbad28dd] taken in bulk
    - toEndpoints:
        - {matchLabels: {'k8s:app': db, 'k8s:io.kubernetes.pod.namespace': shop}}
      toPorts: [{ports: [{port: '5432', protocol: TCP}]}] # rule f4a8
