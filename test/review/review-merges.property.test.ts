/** Two people decide on their own branches, among 50 workloads with a shared database. Each merge is the base of the next. */
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { closedRepository } from '../support/branches'
import { allows, parsePolicies } from '../support/plain-network-policy'

const seed = Number(process.env.PORTOLAN_SEED ?? 94)
const pairCount = 100 * Number(process.env.PORTOLAN_FUZZ_FACTOR ?? 1)

const names = ['db', ...Array.from({ length: 49 }, (_, at) => `app${at}`)]
const titleOf = (client: string, server: string): string => `shop/${client} shop/${server}:8080`
const callsOf = (at: number) => [...(at % 2 === 0 ? ['db'] : []), names[1 + ((at + 17) % 49)]]
const calls = names.slice(1).flatMap((client, at) => callsOf(at).map((server) => [client, server] as const))

const change = fc.record({
  verb: fc.constantFrom('allow', 'block', 'remove'),
  client: fc.constantFrom(...names.slice(1)),
  server: fc.oneof(fc.constant('db'), fc.constantFrom(...names)),
  pick: fc.nat(),
})

/** Returns the connections that the policies of one end allow. Each end is judged alone, so that neither hides an excess of the other. */
function allowedAt(type: string, files: Record<string, string>): ReadonlySet<string> {
  const policies = parsePolicies(Object.entries(files).flatMap(([path, text]) => (path.endsWith('.yaml') ? text : [])))
    .filter(({ spec }) => spec.policyTypes.includes(type))
    .map((one) => ({ ...one, spec: { ...one.spec, policyTypes: [type] } }))
  const podOf = (app: string) => ({ namespace: 'shop', kind: 'Deployment', name: app, labels: { app }, port: 8080 })
  return new Set(
    names.flatMap((client) =>
      names.flatMap((server) => (allows(policies, podOf(client), podOf(server), 8080) ? titleOf(client, server) : [])),
    ),
  )
}

test(`few merges conflict, and one compile gives exactly the access of both changes (seed ${seed})`, async () => {
  const shop = await closedRepository({
    workloads: names.map((name) => `shop/${name}`),
    calls: calls.map(([client, server]) => [`shop/${client}`, `shop/${server}`, 8080]),
  })
  const open = new Set(calls.map(([client, server]) => titleOf(client, server)))
  const conflicted: string[] = []
  let merged = 0
  for (const pair of fc.sample(fc.tuple(change, change), { seed, numRuns: pairCount, unbiased: true })) {
    const [ours, theirs] = pair.map(({ verb, client, server, pick }) => ({
      verb,
      title: verb === 'remove' ? [...open][pick % open.size] : titleOf(client, server),
    }))
    if (ours.title === theirs.title) continue
    const deciding =
      ({ verb, title }) =>
      async () => {
        const result = await shop.run('policy', verb, ...title.split(' '), './policies', '--from', './cluster.yaml')
        expect(result, `${verb} ${title}`).toMatchObject({ code: 0 })
      }
    const conflicts = await shop.merge(deciding(ours), deciding(theirs))
    const label = `${ours.verb} ${ours.title}, ${theirs.verb} ${theirs.title}: ${conflicts.join(' ')}`
    merged++
    if (conflicts.length > 0) conflicted.push(label)
    expect(await shop.compile('--from', './cluster.yaml'), label).toMatchObject({ code: 0 })
    for (const { verb, title } of [ours, theirs]) open[verb === 'allow' ? 'add' : 'delete'](title)
    for (const type of ['Ingress', 'Egress']) expect(allowedAt(type, shop.files()), label).toEqual(open)
    shop.commit()
  }
  expect(conflicted.length / merged, conflicted.join('\n')).toBeLessThanOrEqual(0.1)
})
