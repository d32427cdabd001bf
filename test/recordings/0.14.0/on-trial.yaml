apiVersion: v1
items:
- apiVersion: networking.k8s.io/v1
  kind: NetworkPolicy
  metadata:
    annotations:
      portolan.dev/owner: git.example.org/deploy//policies
      portolan.dev/trial-subject: shop
      portolan.dev/until: "2027-01-17T10:14:30Z"
    creationTimestamp: "2027-01-10T10:14:31Z"
    generation: 1
    labels:
      portolan.dev/bridge: open
      portolan.dev/owner: f301f74a7eaf8052
      portolan.dev/rollout: "true"
      portolan.dev/trial: shop
    managedFields:
    - apiVersion: networking.k8s.io/v1
      fieldsType: FieldsV1
      fieldsV1:
        f:metadata:
          f:annotations:
            .: {}
            f:portolan.dev/owner: {}
            f:portolan.dev/trial-subject: {}
            f:portolan.dev/until: {}
          f:labels:
            .: {}
            f:portolan.dev/bridge: {}
            f:portolan.dev/owner: {}
            f:portolan.dev/rollout: {}
            f:portolan.dev/trial: {}
        f:spec:
          f:ingress: {}
          f:policyTypes: {}
      manager: kubectl-portolan
      operation: Update
      time: "2027-01-10T10:14:31Z"
    name: 00-bridge-open-91e8054d1f15
    namespace: shop
    resourceVersion: "357"
    uid: b50a639b-efd5-4cc0-9470-1c32ded1607c
  spec:
    ingress:
    - {}
    podSelector: {}
    policyTypes:
    - Ingress
- apiVersion: networking.k8s.io/v1
  kind: NetworkPolicy
  metadata:
    annotations:
      portolan.dev/owner: git.example.org/deploy//policies
      portolan.dev/trial-subject: shop
      portolan.dev/until: "2027-01-17T10:14:30Z"
    creationTimestamp: "2027-01-10T10:14:31Z"
    generation: 1
    labels:
      portolan.dev/bridge: open
      portolan.dev/owner: f301f74a7eaf8052
      portolan.dev/rollout: "true"
      portolan.dev/trial: shop
    managedFields:
    - apiVersion: networking.k8s.io/v1
      fieldsType: FieldsV1
      fieldsV1:
        f:metadata:
          f:annotations:
            .: {}
            f:portolan.dev/owner: {}
            f:portolan.dev/trial-subject: {}
            f:portolan.dev/until: {}
          f:labels:
            .: {}
            f:portolan.dev/bridge: {}
            f:portolan.dev/owner: {}
            f:portolan.dev/rollout: {}
            f:portolan.dev/trial: {}
        f:spec:
          f:egress: {}
          f:policyTypes: {}
      manager: kubectl-portolan
      operation: Update
      time: "2027-01-10T10:14:31Z"
    name: 00-bridge-open-b1501c062682
    namespace: shop
    resourceVersion: "358"
    uid: abe4db87-8be5-43ca-93c7-d2446906d8da
  spec:
    egress:
    - {}
    podSelector: {}
    policyTypes:
    - Egress
- apiVersion: networking.k8s.io/v1
  kind: NetworkPolicy
  metadata:
    annotations:
      kubectl.kubernetes.io/last-applied-configuration: '{"apiVersion":"networking.k8s.io/v1","kind":"NetworkPolicy","metadata":{"name":"api-deployment","labels":{"app.kubernetes.io/managed-by":"portolan"},"annotations":{"portolan.dev/workload":"Deployment/api"},"namespace":"shop"},"spec":{"podSelector":{"matchLabels":{"app":"api"}},"policyTypes":["Ingress","Egress"],"ingress":[{"from":[{"podSelector":{"matchLabels":{"app":"web"}}}],"ports":[{"port":8080,"protocol":"TCP"}]}],"egress":[{"to":[{"namespaceSelector":{"matchLabels":{"kubernetes.io/metadata.name":"kube-system"}},"podSelector":{"matchLabels":{"k8s-app":"kube-dns"}}}],"ports":[{"port":53,"protocol":"TCP"},{"port":53,"protocol":"UDP"}]},{"to":[{"podSelector":{"matchLabels":{"app":"db"}}}],"ports":[{"port":5432,"protocol":"TCP"}]}]}}'
      portolan.dev/owner: git.example.org/deploy//policies
      portolan.dev/workload: Deployment/api
    creationTimestamp: "2027-01-10T10:14:31Z"
    generation: 1
    labels:
      app.kubernetes.io/managed-by: portolan
      portolan.dev/owner: f301f74a7eaf8052
    managedFields:
    - apiVersion: networking.k8s.io/v1
      fieldsType: FieldsV1
      fieldsV1:
        f:metadata:
          f:annotations:
            .: {}
            f:kubectl.kubernetes.io/last-applied-configuration: {}
            f:portolan.dev/owner: {}
            f:portolan.dev/workload: {}
          f:labels:
            .: {}
            f:app.kubernetes.io/managed-by: {}
            f:portolan.dev/owner: {}
        f:spec:
          f:egress: {}
          f:ingress: {}
          f:podSelector: {}
          f:policyTypes: {}
      manager: kubectl-portolan
      operation: Update
      time: "2027-01-10T10:14:31Z"
    name: api-deployment
    namespace: shop
    resourceVersion: "359"
    uid: 846c83f0-945e-4550-97e8-978491b2235e
  spec:
    egress:
    - ports:
      - port: 53
        protocol: TCP
      - port: 53
        protocol: UDP
      to:
      - namespaceSelector:
          matchLabels:
            kubernetes.io/metadata.name: kube-system
        podSelector:
          matchLabels:
            k8s-app: kube-dns
    - ports:
      - port: 5432
        protocol: TCP
      to:
      - podSelector:
          matchLabels:
            app: db
    ingress:
    - from:
      - podSelector:
          matchLabels:
            app: web
      ports:
      - port: 8080
        protocol: TCP
    podSelector:
      matchLabels:
        app: api
    policyTypes:
    - Ingress
    - Egress
- apiVersion: networking.k8s.io/v1
  kind: NetworkPolicy
  metadata:
    annotations:
      kubectl.kubernetes.io/last-applied-configuration: '{"apiVersion":"networking.k8s.io/v1","kind":"NetworkPolicy","metadata":{"name":"backup-cronjob","labels":{"app.kubernetes.io/managed-by":"portolan"},"annotations":{"portolan.dev/workload":"CronJob/backup"},"namespace":"shop"},"spec":{"podSelector":{"matchLabels":{"app":"backup"}},"policyTypes":["Egress"],"egress":[{"to":[{"namespaceSelector":{"matchLabels":{"kubernetes.io/metadata.name":"kube-system"}},"podSelector":{"matchLabels":{"k8s-app":"kube-dns"}}}],"ports":[{"port":53,"protocol":"TCP"},{"port":53,"protocol":"UDP"}]},{"to":[{"podSelector":{"matchLabels":{"app":"db"}}}],"ports":[{"port":5432,"protocol":"TCP"}]}]}}'
      portolan.dev/owner: git.example.org/deploy//policies
      portolan.dev/workload: CronJob/backup
    creationTimestamp: "2027-01-10T10:14:31Z"
    generation: 1
    labels:
      app.kubernetes.io/managed-by: portolan
      portolan.dev/owner: f301f74a7eaf8052
    managedFields:
    - apiVersion: networking.k8s.io/v1
      fieldsType: FieldsV1
      fieldsV1:
        f:metadata:
          f:annotations:
            .: {}
            f:kubectl.kubernetes.io/last-applied-configuration: {}
            f:portolan.dev/owner: {}
            f:portolan.dev/workload: {}
          f:labels:
            .: {}
            f:app.kubernetes.io/managed-by: {}
            f:portolan.dev/owner: {}
        f:spec:
          f:egress: {}
          f:podSelector: {}
          f:policyTypes: {}
      manager: kubectl-portolan
      operation: Update
      time: "2027-01-10T10:14:31Z"
    name: backup-cronjob
    namespace: shop
    resourceVersion: "360"
    uid: 2e578c92-959d-4697-9b66-ac2035cff2f6
  spec:
    egress:
    - ports:
      - port: 53
        protocol: TCP
      - port: 53
        protocol: UDP
      to:
      - namespaceSelector:
          matchLabels:
            kubernetes.io/metadata.name: kube-system
        podSelector:
          matchLabels:
            k8s-app: kube-dns
    - ports:
      - port: 5432
        protocol: TCP
      to:
      - podSelector:
          matchLabels:
            app: db
    podSelector:
      matchLabels:
        app: backup
    policyTypes:
    - Egress
- apiVersion: networking.k8s.io/v1
  kind: NetworkPolicy
  metadata:
    annotations:
      kubectl.kubernetes.io/last-applied-configuration: '{"apiVersion":"networking.k8s.io/v1","kind":"NetworkPolicy","metadata":{"name":"db-statefulset","labels":{"app.kubernetes.io/managed-by":"portolan"},"annotations":{"portolan.dev/workload":"StatefulSet/db"},"namespace":"shop"},"spec":{"podSelector":{"matchLabels":{"app":"db"}},"policyTypes":["Ingress"],"ingress":[{"from":[{"podSelector":{"matchLabels":{"app":"api"}}},{"podSelector":{"matchLabels":{"app":"backup"}}},{"podSelector":{"matchLabels":{"app":"web"}}}],"ports":[{"port":5432,"protocol":"TCP"}]}]}}'
      portolan.dev/owner: git.example.org/deploy//policies
      portolan.dev/workload: StatefulSet/db
    creationTimestamp: "2027-01-10T10:14:31Z"
    generation: 1
    labels:
      app.kubernetes.io/managed-by: portolan
      portolan.dev/owner: f301f74a7eaf8052
    managedFields:
    - apiVersion: networking.k8s.io/v1
      fieldsType: FieldsV1
      fieldsV1:
        f:metadata:
          f:annotations:
            .: {}
            f:kubectl.kubernetes.io/last-applied-configuration: {}
            f:portolan.dev/owner: {}
            f:portolan.dev/workload: {}
          f:labels:
            .: {}
            f:app.kubernetes.io/managed-by: {}
            f:portolan.dev/owner: {}
        f:spec:
          f:ingress: {}
          f:podSelector: {}
          f:policyTypes: {}
      manager: kubectl-portolan
      operation: Update
      time: "2027-01-10T10:14:31Z"
    name: db-statefulset
    namespace: shop
    resourceVersion: "361"
    uid: a4940bcc-d0ca-418d-967f-0f51a34c6ed2
  spec:
    ingress:
    - from:
      - podSelector:
          matchLabels:
            app: api
      - podSelector:
          matchLabels:
            app: backup
      - podSelector:
          matchLabels:
            app: web
      ports:
      - port: 5432
        protocol: TCP
    podSelector:
      matchLabels:
        app: db
    policyTypes:
    - Ingress
- apiVersion: networking.k8s.io/v1
  kind: NetworkPolicy
  metadata:
    annotations:
      kubectl.kubernetes.io/last-applied-configuration: '{"apiVersion":"networking.k8s.io/v1","kind":"NetworkPolicy","metadata":{"name":"web-deployment","labels":{"app.kubernetes.io/managed-by":"portolan"},"annotations":{"portolan.dev/workload":"Deployment/web"},"namespace":"shop"},"spec":{"podSelector":{"matchLabels":{"app":"web"}},"policyTypes":["Ingress","Egress"],"ingress":[{"from":[{"namespaceSelector":{"matchLabels":{"kubernetes.io/metadata.name":"edge"}},"podSelector":{"matchLabels":{"app":"proxy"}}}],"ports":[{"port":8080,"protocol":"TCP"}]}],"egress":[{"to":[{"namespaceSelector":{"matchLabels":{"kubernetes.io/metadata.name":"kube-system"}},"podSelector":{"matchLabels":{"k8s-app":"kube-dns"}}}],"ports":[{"port":53,"protocol":"TCP"},{"port":53,"protocol":"UDP"}]},{"to":[{"podSelector":{"matchLabels":{"app":"api"}}}],"ports":[{"port":8080,"protocol":"TCP"}]},{"to":[{"podSelector":{"matchLabels":{"app":"db"}}}],"ports":[{"port":5432,"protocol":"TCP"}]}]}}'
      portolan.dev/owner: git.example.org/deploy//policies
      portolan.dev/workload: Deployment/web
    creationTimestamp: "2027-01-10T10:14:31Z"
    generation: 1
    labels:
      app.kubernetes.io/managed-by: portolan
      portolan.dev/owner: f301f74a7eaf8052
    managedFields:
    - apiVersion: networking.k8s.io/v1
      fieldsType: FieldsV1
      fieldsV1:
        f:metadata:
          f:annotations:
            .: {}
            f:kubectl.kubernetes.io/last-applied-configuration: {}
            f:portolan.dev/owner: {}
            f:portolan.dev/workload: {}
          f:labels:
            .: {}
            f:app.kubernetes.io/managed-by: {}
            f:portolan.dev/owner: {}
        f:spec:
          f:egress: {}
          f:ingress: {}
          f:podSelector: {}
          f:policyTypes: {}
      manager: kubectl-portolan
      operation: Update
      time: "2027-01-10T10:14:31Z"
    name: web-deployment
    namespace: shop
    resourceVersion: "362"
    uid: 594d5cfd-d4c1-4f06-be9f-82aab19badb8
  spec:
    egress:
    - ports:
      - port: 53
        protocol: TCP
      - port: 53
        protocol: UDP
      to:
      - namespaceSelector:
          matchLabels:
            kubernetes.io/metadata.name: kube-system
        podSelector:
          matchLabels:
            k8s-app: kube-dns
    - ports:
      - port: 8080
        protocol: TCP
      to:
      - podSelector:
          matchLabels:
            app: api
    - ports:
      - port: 5432
        protocol: TCP
      to:
      - podSelector:
          matchLabels:
            app: db
    ingress:
    - from:
      - namespaceSelector:
          matchLabels:
            kubernetes.io/metadata.name: edge
        podSelector:
          matchLabels:
            app: proxy
      ports:
      - port: 8080
        protocol: TCP
    podSelector:
      matchLabels:
        app: web
    policyTypes:
    - Ingress
    - Egress
- apiVersion: networking.k8s.io/v1
  kind: NetworkPolicy
  metadata:
    annotations:
      argocd.argoproj.io/sync-wave: "1"
      kubectl.kubernetes.io/last-applied-configuration: '{"apiVersion":"networking.k8s.io/v1","kind":"NetworkPolicy","metadata":{"name":"zz-default-deny-egress","labels":{"app.kubernetes.io/managed-by":"portolan","portolan.dev/default-deny":"true"},"annotations":{"argocd.argoproj.io/sync-wave":"1"},"namespace":"shop"},"spec":{"podSelector":{},"policyTypes":["Egress"],"egress":[{"to":[{"namespaceSelector":{"matchLabels":{"kubernetes.io/metadata.name":"kube-system"}},"podSelector":{"matchLabels":{"k8s-app":"kube-dns"}}}],"ports":[{"port":53,"protocol":"TCP"},{"port":53,"protocol":"UDP"}]}]}}'
      portolan.dev/owner: git.example.org/deploy//policies
    creationTimestamp: "2027-01-10T10:14:31Z"
    generation: 1
    labels:
      app.kubernetes.io/managed-by: portolan
      portolan.dev/default-deny: "true"
      portolan.dev/owner: f301f74a7eaf8052
    managedFields:
    - apiVersion: networking.k8s.io/v1
      fieldsType: FieldsV1
      fieldsV1:
        f:metadata:
          f:annotations:
            .: {}
            f:argocd.argoproj.io/sync-wave: {}
            f:kubectl.kubernetes.io/last-applied-configuration: {}
            f:portolan.dev/owner: {}
          f:labels:
            .: {}
            f:app.kubernetes.io/managed-by: {}
            f:portolan.dev/default-deny: {}
            f:portolan.dev/owner: {}
        f:spec:
          f:egress: {}
          f:policyTypes: {}
      manager: kubectl-portolan
      operation: Update
      time: "2027-01-10T10:14:31Z"
    name: zz-default-deny-egress
    namespace: shop
    resourceVersion: "363"
    uid: 3b5cc2dd-795e-4991-9578-52a137cb5b12
  spec:
    egress:
    - ports:
      - port: 53
        protocol: TCP
      - port: 53
        protocol: UDP
      to:
      - namespaceSelector:
          matchLabels:
            kubernetes.io/metadata.name: kube-system
        podSelector:
          matchLabels:
            k8s-app: kube-dns
    podSelector: {}
    policyTypes:
    - Egress
- apiVersion: networking.k8s.io/v1
  kind: NetworkPolicy
  metadata:
    annotations:
      argocd.argoproj.io/sync-wave: "1"
      kubectl.kubernetes.io/last-applied-configuration: '{"apiVersion":"networking.k8s.io/v1","kind":"NetworkPolicy","metadata":{"name":"zz-default-deny-ingress","labels":{"app.kubernetes.io/managed-by":"portolan","portolan.dev/default-deny":"true"},"annotations":{"argocd.argoproj.io/sync-wave":"1","portolan.dev/decisions":"deny
        33a15d3c shop/* → edge/proxy:1-65535/SCTP\ndeny 3d9cd2d1 shop/* → edge/proxy:1-65535/UDP\ndeny
        548c4bc7 shop/web → files.example.net:443 (at 203.0.113.66)\ndeny 7054e995
        shop/* → edge/proxy:1-65535\ndeny edge/* -> shop/db:5432\nwait febf6d34 shop/web
        → shop/db:5432 | since=2027-01-10\n"},"namespace":"shop"},"spec":{"podSelector":{},"policyTypes":["Ingress"]}}'
      portolan.dev/decisions: |
        deny 33a15d3c shop/* → edge/proxy:1-65535/SCTP
        deny 3d9cd2d1 shop/* → edge/proxy:1-65535/UDP
        deny 548c4bc7 shop/web → files.example.net:443 (at 203.0.113.66)
        deny 7054e995 shop/* → edge/proxy:1-65535
        deny edge/* -> shop/db:5432
        wait febf6d34 shop/web → shop/db:5432 | since=2027-01-10
      portolan.dev/owner: git.example.org/deploy//policies
    creationTimestamp: "2027-01-10T10:14:31Z"
    generation: 1
    labels:
      app.kubernetes.io/managed-by: portolan
      portolan.dev/default-deny: "true"
      portolan.dev/owner: f301f74a7eaf8052
    managedFields:
    - apiVersion: networking.k8s.io/v1
      fieldsType: FieldsV1
      fieldsV1:
        f:metadata:
          f:annotations:
            .: {}
            f:argocd.argoproj.io/sync-wave: {}
            f:kubectl.kubernetes.io/last-applied-configuration: {}
            f:portolan.dev/decisions: {}
            f:portolan.dev/owner: {}
          f:labels:
            .: {}
            f:app.kubernetes.io/managed-by: {}
            f:portolan.dev/default-deny: {}
            f:portolan.dev/owner: {}
        f:spec:
          f:policyTypes: {}
      manager: kubectl-portolan
      operation: Update
      time: "2027-01-10T10:14:31Z"
    name: zz-default-deny-ingress
    namespace: shop
    resourceVersion: "364"
    uid: decb0fda-d460-4f3f-9566-d3a940481b2e
  spec:
    podSelector: {}
    policyTypes:
    - Ingress
kind: List
metadata:
  resourceVersion: ""
