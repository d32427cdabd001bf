# The database allows only the shop: its checkout, its catalog, its replica and its backups.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: db-from-the-shop
  namespace: shop
spec:
  podSelector:
    matchLabels:
      app: db
  policyTypes:
    - Ingress
  ingress:
    - from:
        - podSelector:
            matchExpressions:
              - key: app
                operator: In
                values:
                  - checkout
                  - catalog
                  - db
                  - db-backup
      ports:
        - protocol: TCP
          port: 5432
