image:
  # Build the image from the Containerfile and push it to a registry that your nodes can reach.
  repository: localhost/portolan
  # Default: the chart's appVersion. Quote a tag such as 1.10 or 007, which YAML would read as another number.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []
logLevel: info
# Leave UIDs to OpenShift. Helm detects it when it can reach the cluster.
openshift: false

networkPolicy:
  # Allow the broker's and the controller's traffic in a namespace with default deny.
  # By default, an installation does so if the line "namespace *" closes the cluster's new namespaces.
  enabled: null

tokens:
  # A Secret with the keys read, ingest and admin. By default the tokens are generated once, and kept across upgrades.
  existingSecret: ""

agent:
  capture:
    enabled: true
    # Host directory that buffers flows while the broker is unavailable.
    spoolDir: /var/lib/portolan/spool
    # Reads Hubble instead of capturing packets. docs/install.md has the values for GKE and AKS.
    hubble:
      # Relay, such as hubble-relay.kube-system:80: one unprivileged Deployment replaces the DaemonSet.
      # Or each node's socket, unix:///var/run/cilium/hubble.sock.
      address: ""
      # For Relay with TLS: NAMESPACE/NAME of a Secret with ca.crt, tls.crt and tls.key. The agent may read only that Secret.
      tlsSecret: ""
      # The name in Relay's certificate.
      serverName: ""
      # For the Deployment, which ignores agent.tolerations and agent.affinity.
      tolerations: []
    # Or Hubble's export file, such as /var/run/cilium/hubble/events.log.
    hubbleFile: ""
  # Sends the node's rules, routes, links and conntrack entries when a cluster-wide reader asks. Needs capture.
  nodeState:
    # Adds NET_RAW, which iptables-legacy needs.
    enabled: true
    # Mounted read-only, for Cilium's maps. Empty leaves it out.
    bpffs: /sys/fs/bpf
  # Metrics and health checks, on the node's IP.
  port: 9179
  resources:
    requests: { cpu: 50m, memory: 160Mi }
    limits: { memory: 512Mi }
  # Overrides for startup, liveness and readiness, such as {startup: {failureThreshold: 300}}.
  probes: {}
  extraArgs: []
  extraEnv: []
  podAnnotations: {}
  priorityClassName: ""
  nodeSelector: { kubernetes.io/os: linux }
  tolerations: [{ operator: Exists }]
  # Fargate nodes cannot run a DaemonSet.
  affinity:
    nodeAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        nodeSelectorTerms:
          - matchExpressions: [{ key: eks.amazonaws.com/compute-type, operator: NotIn, values: [fargate] }]

enforcement:
  # Apply TrafficPolicy to pods that have the portolan.dev/attachment annotation.
  enabled: false
  # enforce drops denied packets, audit only counts them, and "off" evaluates nothing.
  mode: enforce
  # Detach everything and remove the CNI plugin from each node. Overrides enabled. Use it before helm uninstall.
  cleanup: false
  # A mounted BPF filesystem on the host.
  bpffs: /sys/fs/bpf
  cni:
    # Add a chained CNI plugin, so an annotated pod is under policy from its first packet.
    enabled: false
    confDir: /etc/cni/net.d
    binDir: /opt/cni/bin

controller:
  replicas: 1
  # Write a Warning Event on the pods and the workload of a blocked connection or a forgotten trial. Needs broker.readCluster.
  events: true
  resources:
    requests: { cpu: 20m, memory: 128Mi }
    limits: { memory: 512Mi }
  # Overrides for startup, liveness and readiness, such as {startup: {failureThreshold: 300}}.
  probes: {}
  extraArgs: []
  extraEnv: []
  podAnnotations: {}
  priorityClassName: ""
  nodeSelector: { kubernetes.io/os: linux }
  tolerations: []
  affinity: {}

broker:
  # More than one replica requires PostgreSQL.
  replicas: 1
  # Accepts IPv4 and IPv6. Use 0.0.0.0 on nodes that boot with ipv6.disable=1.
  listenAddress: "[::]"
  # Let the web UI read Services, workloads and policies from the Kubernetes API.
  readCluster: true
  # Also let it read the ConfigMaps that pods use, for the addresses in them.
  readConfigMaps: true
  # Accept Kubernetes tokens: people see their own namespaces, and each agent can report only for its node.
  # Requires Kubernetes 1.30 or later. Use it with TLS. The static tokens keep working.
  kubernetesAuth: false
  tls:
    # A kubernetes.io/tls Secret whose certificate is valid for portolan-broker.NAMESPACE.svc. Renewal needs no restart.
    existingSecret: ""
    # The key in that Secret with the CA certificate, for the agents and the controller.
    caKey: ca.crt
  service:
    type: ClusterIP
    port: 8090
  database:
    # A Secret that holds a postgres:// URL. By default the broker uses its embedded database.
    existingSecret: ""
    key: url
    # A Secret that is mounted at /database-ca. Add sslrootcert=/database-ca/ca.crt to the URL.
    caSecret: ""
    # Shard flows over Citus workers. The URL must lead to the coordinator.
    distribute: false
  # The volume of the embedded database. helm uninstall keeps it.
  persistence:
    enabled: true
    size: 10Gi
    storageClass: ""
    existingClaim: ""
  peerResolution:
    lateResolveIntervalSeconds: 60
    # How long a flow with an unknown peer is looked up again. 0 disables late resolution.
    lateResolveWindowSeconds: 600
    # A pod that no agent has reported for this long is considered terminated. 0 disables the check.
    # Agents report every 60 seconds, so any other value must be at least 180.
    staleAliveSeconds: 900
  # 0 keeps flows forever.
  flowRetentionDays: 14
  # How long policies can use a workload's connections after retention. 0 keeps them forever.
  memoryDays: 400
  resources:
    requests: { cpu: 150m, memory: 768Mi }
    limits: { memory: 2Gi }
  # Overrides for startup, liveness and readiness, such as {startup: {failureThreshold: 300}}.
  probes: {}
  extraArgs: []
  extraEnv: []
  podAnnotations: {}
  priorityClassName: ""
  nodeSelector: { kubernetes.io/os: linux }
  tolerations: []
  affinity: {}

podMonitor:
  # Requires the Prometheus Operator.
  enabled: false
  interval: 30s
  # Also scrape the broker's series by workload pair, with the read token.
  traffic: false
  # Create a PrometheusRule with alerts on the broker's volume and, with traffic, on those series.
  alerts: false
  labels: {}
