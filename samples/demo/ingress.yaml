# The entry point of the demo: ingress-nginx, and two routes on one host.
apiVersion: v1
kind: Namespace
metadata: { name: ingress-nginx }
---
apiVersion: networking.k8s.io/v1
kind: IngressClass
metadata: { name: nginx }
spec: { controller: k8s.io/ingress-nginx }
---
apiVersion: v1
kind: Service
metadata: { name: controller, namespace: ingress-nginx }
spec:
  type: LoadBalancer
  clusterIP: 10.96.0.90
  externalTrafficPolicy: Local
  healthCheckNodePort: 30254
  selector: { app.kubernetes.io/name: ingress-nginx }
  ports:
    - { name: http, port: 80, targetPort: 80, nodePort: 30080 }
    - { name: https, port: 443, targetPort: 443, nodePort: 30443 }
status:
  loadBalancer: { ingress: [{ ip: 192.0.2.10 }] }
---
apiVersion: v1
kind: Pod
metadata:
  name: controller-6b94c75599-d8k2m
  namespace: ingress-nginx
  labels: { app.kubernetes.io/name: ingress-nginx, pod-template-hash: 6b94c75599 }
  ownerReferences: [{ apiVersion: apps/v1, kind: ReplicaSet, name: controller-6b94c75599, controller: true }]
spec:
  nodeName: node-a
  containers:
    - name: controller
      image: ingress-nginx/controller
      args: [/nginx-ingress-controller, --controller-class=k8s.io/ingress-nginx]
      ports: [{ containerPort: 80 }, { containerPort: 443 }]
status: { phase: Running, podIP: 10.244.1.5, conditions: [{ type: Ready, status: "True" }] }
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: web
  namespace: shop
  annotations: { nginx.ingress.kubernetes.io/backend-protocol: HTTPS }
spec:
  ingressClassName: nginx
  rules:
    - host: shop.example.com
      http:
        paths:
          - { path: /, pathType: Prefix, backend: { service: { name: web, port: { number: 443 } } } }
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: { name: report, namespace: analytics }
spec:
  ingressClassName: nginx
  rules:
    - host: shop.example.com
      http:
        paths:
          - { path: /reports, pathType: Prefix, backend: { service: { name: report, port: { number: 80 } } } }
