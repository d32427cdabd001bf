/** The review's rules for a call to an address that a node translates: `path` allows the call, or the review is not READY. */
import { describe, expect, test } from 'vitest'
import {
  coreDns,
  hubbleEvent,
  object,
  recordTimes,
  regularCalls,
  stock,
  till,
  withScratch,
} from '../support/cilium-shop'
import { addresses, entranceCluster, type platforms } from '../support/entrance-cluster'

type Item = {
  readonly id: string
  readonly title: string
  readonly kind: string
  readonly recorded?: object
  readonly choices: readonly { verb: string }[]
}
type Run = ReturnType<typeof withScratch>['run']

const client = { ...till, ip: '10.42.1.9' }
const lookups = [...regularCalls(client, coreDns), ...regularCalls(stock, coreDns)]
const review = 'policy review @policies -n store --flows @flows.jsonl --from @cluster.yaml'

/** The item also has the nodes if the record shows their calls. */
function isOnlyForAnyClient({ title, kind, recorded }: Item): boolean {
  return title.startsWith('any client') && kind === 'denied' && !recorded
}

/** Allows everything but the clients outside the cluster, whose rule would also admit the nodes. Returns the status. */
async function decideAll(run: Run): Promise<number> {
  for (let round = 0; round < 4; round++) {
    const { code, out } = await run(`${review} -o json`)
    const items: readonly Item[] = JSON.parse(out).items
    // A rule for the nodes can admit any client, which then is no longer a choice.
    const flags = items
      .filter(
        ({ kind, choices }) => kind !== 'unused' && kind !== 'fragile' && choices.some(({ verb }) => verb === 'allow'),
      )
      .sort((a, b) => Number(isOnlyForAnyClient(a)) - Number(isOnlyForAnyClient(b)))
      .filter((item, index) => index === 0 || !isOnlyForAnyClient(item))
      .map((item) => `--${isOnlyForAnyClient(item) ? 'deny' : 'allow'} ${item.id}`)
    if (code === 0 || flags.length === 0) return code
    const decided = await run(`${review} ${flags.join(' ')}`)
    expect(decided.code, decided.text).not.toBe(2)
  }
  return (await run(review)).code
}

async function outcomeOf(run: Run, address: string): Promise<string> {
  if ((await decideAll(run)) !== 0) return 'not ready'
  const { code, text } = await run(`path store/till ${address} --from @cluster.yaml --from @policies`)
  return code === 0 ? 'allowed' : text.slice(0, 300)
}

const kinds = ['a load balancer', 'a node port of n1', 'a node port of n3'] as const
const reviewed = [
  'Calico with iptables',
  'the AWS VPC CNI',
  'Cilium with a tunnel',
  'Cilium with a tunnel beside kube-proxy',
] as const satisfies readonly (keyof typeof platforms)[]

describe.each(reviewed)('%s', (platform) => {
  test.each(kinds)('a setting has the address of %s', { timeout: 120_000 }, async (kind) => {
    const address = addresses[kind]
    const { run } = withScratch({ 'cluster.yaml': entranceCluster({ platform, address }), 'flows.jsonl': lookups })
    expect(await outcomeOf(run, address)).toBe('allowed')
  })
})

test.each([
  [
    'with natOutgoing',
    [object('crd.projectcalico.org/v1', 'IPPool', 'pods', { spec: { cidr: '10.42.0.0/16', natOutgoing: true } })],
  ],
  ['without an IPPool', []],
])('Calico %s, and a node port with externalTrafficPolicy Local', { timeout: 120_000 }, async (_title, pools) => {
  const address = addresses['a node port of n2']
  const cluster = entranceCluster({
    platform: 'Calico with iptables',
    address,
    service: { externalTrafficPolicy: 'Local' },
  })
  const { run } = withScratch({ 'cluster.yaml': [...cluster, ...pools], 'flows.jsonl': lookups })
  expect(await outcomeOf(run, address)).toBe('allowed')
})

describe('Cilium beside kube-proxy, whose flows show the address', () => {
  const platform = 'Cilium with a tunnel beside kube-proxy'
  test.each(kinds)('only the record has the call to %s', { timeout: 120_000 }, async (kind) => {
    const address = addresses[kind]
    const [ip, port] = address.split(':')
    const owner = kind === 'a load balancer' ? 'world' : kind === 'a node port of n1' ? 'host' : 'remote-node'
    const forwarder = kind === 'a node port of n3' ? '172.20.0.3' : '172.20.0.1'
    const calls = recordTimes.flatMap((time) => [
      hubbleEvent(
        time,
        client,
        { ...stock, ip: ip ?? '', port: Number(port) },
        { destination: { labels: [`reserved:${owner}`] } },
      ),
      hubbleEvent(time, { ...client, ip: forwarder }, stock, {
        source: { labels: ['reserved:remote-node'] },
        traffic_direction: 'INGRESS',
        node_name: 'n2',
      }),
    ])
    const { run } = withScratch({
      'cluster.yaml': entranceCluster({ platform }),
      'flows.jsonl': [...lookups, ...calls],
    })
    expect(await outcomeOf(run, address)).toBe('allowed')
  })
})
