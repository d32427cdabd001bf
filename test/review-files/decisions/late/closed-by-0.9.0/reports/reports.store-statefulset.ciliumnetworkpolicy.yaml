apiVersion: cilium.io/v2
kind: CiliumNetworkPolicy
metadata:
  name: store-statefulset
  namespace: reports
  labels: {app.kubernetes.io/managed-by: portolan}
  annotations: {portolan.dev/workload: StatefulSet/store}
spec:
  endpointSelector: {matchLabels: {'k8s:app': store}}
  ingress:
    # reports/viewer → reports/store:8123: 840 connections from 2026-12-10 to 2026-12-30 [review 5488cba1] taken in bulk
    - fromEndpoints:
        - {matchLabels: {'k8s:app': viewer}}
      toPorts: [{ports: [{port: '8123', protocol: TCP}]}] # rule e15a
