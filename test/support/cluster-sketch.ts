/** The objects and the flows of a cluster that is given by its workloads and their calls. */

/** `NAMESPACE/NAME`. A server can also be an address, with a name after a space. */
export type Call = readonly [client: string, server: string, port: number, days?: readonly number[]]

export type ClusterSketch = {
  readonly workloads: readonly string[]
  readonly calls: readonly Call[]
  /** These have flows, and no objects. */
  readonly ended?: readonly string[]
  readonly objects?: string
}

export function deployment(id: string, labels = ''): string {
  const [namespace, name] = id.split('/')
  return `---
apiVersion: apps/v1
kind: Deployment
metadata: {namespace: ${namespace}, name: ${name}}
spec:
  selector: {matchLabels: {app: ${name}}}
  template: {metadata: {labels: {app: ${name}${labels}}}, spec: {containers: [{name: c, image: x, ports: [{containerPort: 8080}]}]}}
`
}

export function addressOf({ workloads, ended = [] }: ClusterSketch, id: string): string {
  const host = [...workloads, ...ended].indexOf(id) + 10
  return `10.244.${Math.floor(host / 256)}.${host % 256}`
}

export function objectsOf(sketch: ClusterSketch): string {
  const pods = sketch.workloads.map((id) => {
    const [namespace, name] = id.split('/')
    const owner = `{apiVersion: apps/v1, kind: ReplicaSet, name: ${name}-5d8f6b94c7, controller: true}`
    return `${deployment(id)}---
apiVersion: v1
kind: Pod
metadata: {namespace: ${namespace}, name: ${name}-5d8f6b94c7-x2x4z, uid: ${namespace}-${name}, labels: {app: ${name}, pod-template-hash: 5d8f6b94c7}, ownerReferences: [${owner}]}
spec: {nodeName: a, containers: [{name: c, image: x, ports: [{containerPort: 8080}]}]}
status: {phase: Running, podIP: ${addressOf(sketch, id)}, conditions: [{type: Ready, status: 'True'}]}
`
  })
  const node =
    '{apiVersion: v1, kind: Node, metadata: {name: a}, status: {addresses: [{type: InternalIP, address: 192.168.7.1}]}}'
  return `${pods.join('')}---\n${node}\n${sketch.objects ?? ''}`
}

const everyDay = [1, 2, 3, 4, 5, 6, 7, 8, 9]

export function flowsOf(sketch: ClusterSketch): string {
  const podOf = (id: string, port: number) => {
    const [namespace, name] = id.split('/')
    const workload = { kind: 'Deployment', name }
    return {
      namespace,
      name: `${name}-5d8f6b94c7-x2x4z`,
      address: addressOf(sketch, id),
      port,
      workload,
      labels: { app: name },
    }
  }
  const rows = sketch.calls.flatMap(([client, server, port, days = everyDay]) =>
    days.flatMap((day) => {
      const time = `2026-11-0${day}T05:00:00Z`
      const common = { firstSeen: time, lastSeen: time, hits: 40, protocol: 'TCP', decision: 'ALLOW' }
      const [address, dnsName] = server.split(' ')
      if (!server.includes('/'))
        return [{ ...common, direction: 'EGRESS', pod: podOf(client, 0), peer: { kind: null, address, port, dnsName } }]
      return [
        { ...common, direction: 'EGRESS', pod: podOf(client, 0), peer: { kind: 'pod', ...podOf(server, port) } },
        { ...common, direction: 'INGRESS', pod: podOf(server, port), peer: { kind: 'pod', ...podOf(client, 0) } },
      ]
    }),
  )
  return rows.map((row) => `${JSON.stringify(row)}\n`).join('')
}
