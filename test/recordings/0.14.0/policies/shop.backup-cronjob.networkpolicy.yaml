# Compiled from portolan-access.txt. Edit that file, and run: portolan policy compile
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: backup-cronjob
  namespace: shop
  labels: {app.kubernetes.io/managed-by: portolan}
  annotations: {portolan.dev/workload: CronJob/backup}
spec:
  podSelector: {matchLabels: {app: backup}}
  policyTypes: [Egress]
  egress:
    # cluster DNS
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}
          podSelector: {matchLabels: {k8s-app: kube-dns}}
      ports: [{port: 53, protocol: TCP}, {port: 53, protocol: UDP}] # rule c4b6
    # shop/backup → shop/db:5432: 2 connections from 2026-12-06 to 2026-12-13; declared by DB_ADDR
    #   of CronJob shop/backup [review cec54d92] taken in bulk
    - to:
        - podSelector: {matchLabels: {app: db}}
      ports: [{port: 5432, protocol: TCP}] # rule 0095
