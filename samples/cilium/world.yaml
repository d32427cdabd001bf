# Two nodes and a gateway, three pods and a Service, for docs/layers.md.
apiVersion: v1
kind: Node
metadata: { name: node-a, labels: { kubernetes.io/hostname: node-a } }
spec: { podCIDR: 10.244.1.0/24, podCIDRs: [10.244.1.0/24] }
status:
  addresses: [{ type: InternalIP, address: 192.168.1.10 }, { type: Hostname, address: node-a }]
  conditions: [{ type: Ready, status: "True" }]
---
apiVersion: v1
kind: Node
metadata: { name: node-b, labels: { kubernetes.io/hostname: node-b } }
spec: { podCIDR: 10.244.2.0/24, podCIDRs: [10.244.2.0/24] }
status:
  addresses: [{ type: InternalIP, address: 192.168.1.11 }, { type: Hostname, address: node-b }]
  conditions: [{ type: Ready, status: "True" }]
---
apiVersion: v1
kind: Node
metadata: { name: node-gw, labels: { kubernetes.io/hostname: node-gw, egress: "true" } }
spec: { podCIDR: 10.244.3.0/24, podCIDRs: [10.244.3.0/24] }
status:
  addresses: [{ type: InternalIP, address: 192.168.1.20 }, { type: Hostname, address: node-gw }]
  conditions: [{ type: Ready, status: "True" }]
---
apiVersion: cilium.io/v2
kind: CiliumNode
metadata: { name: node-a }
spec:
  addresses: [{ type: InternalIP, ip: 192.168.1.10 }, { type: CiliumInternalIP, ip: 10.244.1.1 }]
  health: { ipv4: 10.244.1.2 }
  ipam: { podCIDRs: [10.244.1.0/24] }
---
apiVersion: cilium.io/v2
kind: CiliumNode
metadata: { name: node-b }
spec:
  addresses: [{ type: InternalIP, ip: 192.168.1.11 }, { type: CiliumInternalIP, ip: 10.244.2.1 }]
  health: { ipv4: 10.244.2.2 }
  ipam: { podCIDRs: [10.244.2.0/24] }
---
apiVersion: cilium.io/v2
kind: CiliumNode
metadata: { name: node-gw }
spec:
  addresses: [{ type: InternalIP, ip: 192.168.1.20 }, { type: CiliumInternalIP, ip: 10.244.3.1 }]
  health: { ipv4: 10.244.3.2 }
  ipam: { podCIDRs: [10.244.3.0/24] }
---
apiVersion: v1
kind: ConfigMap
metadata: { name: cilium-config, namespace: kube-system }
data:
  routing-mode: tunnel
  tunnel-protocol: vxlan
  enable-ipv4: "true"
  enable-ipv6: "false"
  kube-proxy-replacement: "true"
  enable-egress-gateway: "true"
  enable-bpf-masquerade: "true"
---
apiVersion: v1
kind: Namespace
metadata: { name: business, labels: { kubernetes.io/metadata.name: business, team: red } }
---
apiVersion: v1
kind: Pod
metadata: { name: a, namespace: business, labels: { app: client } }
spec: { nodeName: node-a, containers: [{ name: main, image: client }] }
status:
  { phase: Running, podIP: 10.244.1.10, podIPs: [{ ip: 10.244.1.10 }], conditions: [{ type: Ready, status: "True" }] }
---
apiVersion: v1
kind: Pod
metadata: { name: b, namespace: business, labels: { app: server } }
spec: { nodeName: node-a, containers: [{ name: main, image: server, ports: [{ name: web, containerPort: 8080 }] }] }
status:
  { phase: Running, podIP: 10.244.1.20, podIPs: [{ ip: 10.244.1.20 }], conditions: [{ type: Ready, status: "True" }] }
---
apiVersion: v1
kind: Pod
metadata: { name: c, namespace: business, labels: { app: server, ver: v2 } }
spec: { nodeName: node-b, containers: [{ name: main, image: server, ports: [{ name: web, containerPort: 8080 }] }] }
status:
  { phase: Running, podIP: 10.244.2.30, podIPs: [{ ip: 10.244.2.30 }], conditions: [{ type: Ready, status: "True" }] }
---
apiVersion: cilium.io/v2
kind: CiliumEndpoint
metadata: { name: a, namespace: business }
status: { id: 101, identity: { id: 1001 }, networking: { addressing: [{ ipv4: 10.244.1.10 }], node: 192.168.1.10 } }
---
apiVersion: cilium.io/v2
kind: CiliumEndpoint
metadata: { name: b, namespace: business }
status: { id: 102, identity: { id: 1002 }, networking: { addressing: [{ ipv4: 10.244.1.20 }], node: 192.168.1.10 } }
---
apiVersion: cilium.io/v2
kind: CiliumEndpoint
metadata: { name: c, namespace: business }
status: { id: 103, identity: { id: 1003 }, networking: { addressing: [{ ipv4: 10.244.2.30 }], node: 192.168.1.11 } }
---
apiVersion: v1
kind: Service
metadata: { name: server, namespace: business }
spec:
  type: NodePort
  clusterIP: 10.96.0.50
  selector: { app: server }
  ports: [{ port: 80, targetPort: 8080, nodePort: 30080 }]
---
apiVersion: cilium.io/v2
kind: CiliumNetworkPolicy
metadata: { name: server, namespace: business }
spec:
  endpointSelector: { matchLabels: { app: server } }
  ingress:
    - fromEndpoints: [{ matchLabels: { app: client } }]
      toPorts: [{ ports: [{ port: "8080", protocol: TCP }] }]
---
apiVersion: cilium.io/v2
kind: CiliumEgressGatewayPolicy
metadata: { name: egress }
spec:
  selectors: [{ podSelector: { matchLabels: { app: client } } }]
  destinationCIDRs: ["0.0.0.0/0"]
  excludedCIDRs: ["10.0.0.0/8"]
  egressGateway: { nodeSelector: { matchLabels: { egress: "true" } }, egressIP: 203.0.113.10 }
