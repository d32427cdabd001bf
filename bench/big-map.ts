/** Fills a store with 3,000 workloads in 100 namespaces for the web UI benchmarks. */
import type { IncomingFlow } from '#flows/flow'
import type { Instant } from '#flows/instant'
import type { Store } from '#store/store'

const workloads = 3000
export const connectionCount = 10_000

function podOf(index: number): { readonly namespace: string; readonly name: string; readonly address: string } {
  return {
    namespace: `team-${Math.floor(index / 30)}`,
    name: `app-${index}`,
    address: `10.1.${index >> 7}.${1 + (index & 127)}`,
  }
}

export async function putWorkloads(store: Store, now: Instant): Promise<void> {
  for (let index = 0; index < workloads; index++) {
    const pod = podOf(index)
    const labels = { app: pod.name }
    await store.putPod(
      {
        ...pod,
        labels,
        addresses: [pod.address],
        workload: { kind: 'Deployment', name: pod.name },
        isHostNetwork: false,
        startedAt: now - 3600e6,
        record: { metadata: { labels } },
      },
      now,
    )
  }
}

/** The same pods as manifests, so that lint has a cluster to check against. */
export function podManifests(): string {
  const items = Array.from({ length: workloads }, (_, index) => {
    const { namespace, name, address } = podOf(index)
    const metadata = { namespace, name, labels: { app: name }, ownerReferences: [{ kind: 'Deployment', name }] }
    return {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata,
      spec: { containers: [{ name }] },
      status: { phase: 'Running', podIP: address },
    }
  })
  return JSON.stringify({ apiVersion: 'v1', kind: 'List', items })
}

/** Two of each workload's edges stay in its namespace. The others go anywhere. */
export function putMapEdges(store: Store, now: Instant): Promise<void> {
  return putFlows(store, now, (from, round) => {
    const to =
      round < 2 ? from - (from % 30) + ((from + 1 + round * 6) % 30) : (from * 37 + round * 502 + 1) % workloads
    return { to, port: 8080 + round, isDropped: round === 2 && from % 300 === 7 }
  })
}

/** Every other workload calls app-0, on up to four ports. */
export function putCallers(store: Store, now: Instant): Promise<void> {
  return putFlows(store, now, (_from, round) => ({ to: 0, port: 9000 + round, isDropped: false }))
}

type Call = { readonly to: number; readonly port: number; readonly isDropped: boolean }

async function putFlows(store: Store, now: Instant, callOf: (from: number, round: number) => Call): Promise<void> {
  const rows = Array.from({ length: connectionCount }, (_, index): IncomingFlow => {
    const from = index % workloads
    const { to, port, isDropped } = callOf(from, Math.floor(index / workloads))
    return {
      pod: podOf(to),
      direction: 'INGRESS',
      protocol: 'TCP',
      ownPort: port,
      peerAddress: podOf(from).address,
      peerPort: 0,
      decision: isDropped ? 'DROP' : 'ALLOW',
      time: now - 60e6,
      hits: 1 + (index % 97),
    }
  })
  for (let start = 0; start < rows.length; start += 1000)
    await store.ingest({ rows: rows.slice(start, start + 1000), now })
  await store.passes.foldEdges(now)
}
