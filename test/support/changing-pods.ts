/** Two weeks of a namespace in which a scheduler or an operator starts pods that call `jobs/store`, or another server. */
import { addressOf, type ClusterSketch, objectsOf } from './cluster-sketch'
import { statedCluster } from './stated-cluster'

export type ChangingPod = {
  readonly name: string
  /** The default is `jobs`. */
  readonly namespace?: string
  readonly labels: Readonly<Record<string, string>>
  /** `KIND/NAME` */
  readonly owner?: string
  /** From 1 to 14. */
  readonly days: readonly number[]
  readonly calls?: readonly ('store' | 'vault')[]
  readonly isRunning?: boolean
}

export const twoWeeks = Array.from({ length: 14 }, (_, at) => at + 1)

/** Five characters such as the API server generates, which differ for each day. */
export const suffixOf = (day: number): string => `x7${'bcdfghjklmnpqrst'[day]}kq`

const sketch: ClusterSketch = { workloads: ['jobs/store', 'jobs/vault', 'jobs/web'], calls: [] }

function ownerOf({ owner }: Pick<ChangingPod, 'owner'>) {
  const [kind, name] = owner?.split('/') ?? []
  return kind && { kind, name }
}

export function endOfDeployment(name: string) {
  const address = addressOf(sketch, `jobs/${name}`)
  return {
    namespace: 'jobs',
    name: `${name}-5d8f6b94c7-x2x4z`,
    address,
    workload: { kind: 'Deployment', name },
    labels: { app: name },
  }
}

function trafficOn(day: number) {
  const time = `2026-11-${String(day).padStart(2, '0')}T05:00:00Z`
  return { firstSeen: time, lastSeen: time, hits: 40, protocol: 'TCP', decision: 'ALLOW' }
}

function flowsOfCall(client: object, server: string, day: number): string[] {
  const common = trafficOn(day)
  const source = { ...client, port: 0 }
  const target = { ...endOfDeployment(server), port: 8080 }
  return [
    { ...common, direction: 'EGRESS', pod: source, peer: { kind: 'pod', ...target } },
    { ...common, direction: 'INGRESS', pod: target, peer: { kind: 'pod', ...source } },
  ].map((flow) => JSON.stringify(flow))
}

function manifestOf(pod: Omit<ChangingPod, 'days'>, podIP: string): string {
  const owner = ownerOf(pod)
  const ownerReferences = owner ? [{ apiVersion: 'example.org/v1', ...owner, controller: true }] : []
  return `\n---\n${JSON.stringify({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { namespace: pod.namespace ?? 'jobs', name: pod.name, labels: pod.labels, ownerReferences },
    spec: { nodeName: 'a', containers: [{ name: 'main', image: 'none' }] },
    status: { phase: 'Running', podIP },
  })}`
}

export function changingPods(pods: readonly ChangingPod[]) {
  const cluster = statedCluster(sketch)
  const recordPods = (recorded: readonly ChangingPod[]): void => {
    const flows = recorded.flatMap((pod, at) => {
      const client = {
        namespace: pod.namespace ?? 'jobs',
        name: pod.name,
        address: `10.244.1.${at + 1}`,
        workload: ownerOf(pod),
        labels: pod.labels,
      }
      return (pod.calls ?? ['store']).flatMap((server) => pod.days.flatMap((day) => flowsOfCall(client, server, day)))
    })
    const ofWeb = ['store', 'vault'].flatMap((server) =>
      twoWeeks.flatMap((day) => flowsOfCall(endOfDeployment('web'), server, day)),
    )
    const running = recorded.map((pod, at) => (pod.isRunning ? manifestOf(pod, `10.244.1.${at + 1}`) : ''))
    cluster.write('flows.jsonl', [...flows, ...ofWeb].join('\n'))
    cluster.write('cluster.yaml', objectsOf({ ...sketch, objects: running.join('') }))
  }
  recordPods(pods)
  return {
    ...cluster,
    recordPods,
    /** Each flow needs its `day`, its direction and its ends. */
    addFlows(flows: readonly { day: number }[]): void {
      const lines = flows.map(({ day, ...flow }) => JSON.stringify({ ...trafficOn(day), ...flow }))
      cluster.write('flows.jsonl', [cluster.read('flows.jsonl'), ...lines].join('\n'))
    },
    /** The items about the connections of these pods. */
    async itemsOfPods(...words: string[]) {
      const { items } = await cluster.review('--start', 'all', ...words)
      return items.filter(
        ({ kind, code, title }) =>
          kind === 'denied' && code !== 'group-offered' && !/^jobs\/web → jobs\/(?:store|vault)|DNS/.test(title),
      )
    },
    /** Allows each blocking item, and takes the groups only if the rules are to be wide. */
    async allowEach(width: 'narrow' | 'wide' = 'narrow') {
      let result = await cluster.review('--start', 'all', '--allow', 'usual')
      for (let round = 0; round < 3 && result.code !== 0; round++) {
        const words = result.items
          .filter(({ kind }) => kind === 'denied' || kind === 'unseen')
          .flatMap(
            ({ code, choices }) =>
              choices.find(({ verb }) => verb === (code === 'group-offered' && width === 'narrow' ? 'deny' : 'allow'))
                .args,
          )
        result = await cluster.review(...words)
        if (result.code === 2) throw new Error(result.err)
      }
      return result
    },
    /** Whether the files let a new pod with these labels call a server. */
    async admits(labels: ChangingPod['labels'], server = 'store', namespace = 'jobs'): Promise<boolean> {
      cluster.write('next.yaml', manifestOf({ name: 'next', namespace, labels }, '10.244.2.1'))
      const code = await cluster.evaluate(
        `${namespace}/pod/next`,
        `jobs/deployment/${server}:8080`,
        '--from',
        './next.yaml',
      )
      if (code > 1) throw new Error(`policy eval exited with status ${code}`)
      return code === 0
    },
  }
}
