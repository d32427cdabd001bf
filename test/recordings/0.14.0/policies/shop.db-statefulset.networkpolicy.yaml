# Compiled from portolan-access.txt. Edit that file, and run: portolan policy compile
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: db-statefulset
  namespace: shop
  labels: {app.kubernetes.io/managed-by: portolan}
  annotations: {portolan.dev/workload: StatefulSet/db}
spec:
  podSelector: {matchLabels: {app: db}}
  policyTypes: [Ingress]
  ingress:
    - from:
        # shop/api → shop/db:5432: 943 connections from 2026-12-01 to 2026-12-15; declared by
        #   DB_ADDR of Deployment shop/api [review d04fb113] taken in bulk
        - podSelector: {matchLabels: {app: api}}
        # shop/backup → shop/db:5432: 2 connections from 2026-12-06 to 2026-12-13; declared by
        #   DB_ADDR of CronJob shop/backup [review cec54d92] taken in bulk
        - podSelector: {matchLabels: {app: backup}}
        # shop/web → shop/db:5432: 6 connections on 2026-12-13 [review febf6d34] reason: incident 7
        - podSelector: {matchLabels: {app: web}}
      ports: [{port: 5432, protocol: TCP}] # rule 5f6c
