import { expect, test } from 'vitest'
import { createContext } from '#diagnosis/context/context'
import { parsePattern } from '#policies/patterns/parse-pattern'
import { queryEvaluate } from '#query/policy/evaluate'
import { queryReach } from '#query/policy/reach'
import { clusterOfPolicies } from '../random/policy-objects'
import { fuzzFactor, randomOf, seedOfRun } from '../random/random'
import { withDefaultDenies } from '../random/random-patterns'
import { outsideIps, type PolicySketch, portPool, randomPolicies } from '../random/random-policies'

/** An endpoint, with the ends of patterns that name it as pods, and in any other way. */
type Named = { readonly ip: string; readonly asPods: readonly string[]; readonly others: readonly string[] }

function endpointsOf({ pods }: PolicySketch): readonly Named[] {
  const rangesOf = (ip: string): readonly string[] => [ip, ip.replace(/\d+$/, '0/24'), '0.0.0.0/0']
  return [
    ...pods.map(({ namespace, name, labels, ip }) => {
      const byLabel = Object.entries(labels).flatMap(([key, value]) => [`${namespace}/${key}=${value}`, `*/${key}=*`])
      return { ip, asPods: [`${namespace}/${name}`, `${namespace}/*`, '*', ...byLabel], others: rangesOf(ip) }
    }),
    ...outsideIps.map((ip) => ({ ip, asPods: [], others: ['internet', ...rangesOf(ip)] })),
  ]
}

function patternsOf(client: Named, server: Named): readonly string[] {
  const join = (clients: readonly string[], servers: readonly string[]): readonly string[] =>
    clients.flatMap((from) => servers.map((to) => `${from} -> ${to}`))
  return [...join(client.asPods, [...server.asPods, ...server.others]), ...join(client.others, server.asPods)]
}

test.each(['k8s', 'cilium', 'calico'] as const)(
  'under %s, policy reach finds a connection that policy eval allows, under each name of both ends',
  (semantics) => {
    let found = 0
    for (let seed = seedOfRun(); seed < seedOfRun() + 25 * fuzzFactor; seed++) {
      const random = randomOf(seed + 41)
      const sketch = withDefaultDenies(random, randomPolicies(seed), 0.6)
      const context = createContext({ cluster: clusterOfPolicies(sketch) }, { semantics })
      const endpoints = endpointsOf(sketch)
      for (let round = 0; round < 10; round++) {
        const [client, server, port] = [random.pick(endpoints), random.pick(endpoints), random.pick(portPool)]
        const patterns = client === server ? [] : patternsOf(client, server)
        if (patterns.length === 0 || queryEvaluate(context, { source: client.ip, to: server.ip, port }).status !== 'ok')
          continue
        for (const text of patterns)
          expect(
            queryReach(context, parsePattern(`${text}:${port}`, 'test')).status,
            `seed ${seed}: ${text}:${port}`,
          ).toBe('ok')
        found++
      }
    }
    expect(found).toBeGreaterThan(10)
  },
)
