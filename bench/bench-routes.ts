/** Measures how `check` grows with the number of routes and AuthorizationPolicies. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { row, run, type Usage } from './bench-check'
import { bigCluster } from './big-cluster'
import type { Row } from './print-rows'

export async function benchRoutes(rounds: number, directory: string): Promise<readonly Row[]> {
  const measure = async (count: number): Promise<Usage | undefined> => {
    const file = join(directory, 'routes.json')
    writeFileSync(file, JSON.stringify({ apiVersion: 'v1', kind: 'List', items: routedCluster(count) }))
    const runs: Usage[] = []
    for (let round = 0; round < rounds; round++) runs.push(await run(['check', '--from', file]))
    return runs.sort((a, b) => a.seconds - b.seconds)[rounds >> 1]
  }
  const [own, tenth] = [await measure(2000), await measure(200)]
  const title = 'check of 2,000 routes and 500 AuthorizationPolicies, against a tenth'
  return own === undefined ? [] : [row(title, '12', own, tenth)]
}

/** Half of the routes are Ingresses and half are HTTPRoutes. Twenty share each host, and every pod has a sidecar. */
function routedCluster(count: number): readonly object[] {
  const { items } = JSON.parse(bigCluster({ services: count, podsPerService: 1 }))
  const gatewayApi = 'gateway.networking.k8s.io/v1'
  const listeners = [{ name: 'web', protocol: 'HTTP', port: 80, allowedRoutes: { namespaces: { from: 'All' } } }]
  const added: object[] = [
    {
      apiVersion: gatewayApi,
      kind: 'Gateway',
      metadata: { namespace: 'team-0', name: 'edge' },
      spec: { gatewayClassName: 'istio', listeners },
    },
  ]
  for (const { kind, metadata, spec } of items) {
    if (kind === 'Pod') spec.containers.push({ name: 'istio-proxy', image: 'proxy' })
    if (kind !== 'Service') continue
    const { namespace, name } = metadata
    const index = Number(name.slice('app-'.length))
    const [host, path, port] = [`host-${index % (count / 20)}.example.com`, `/${name}`, spec.ports[0].port]
    const object = (apiVersion: string, kind: string, spec: object): object => ({
      apiVersion,
      kind,
      metadata: { namespace, name },
      spec,
    })
    if (index % 2 === 0) {
      const paths = [{ path, pathType: 'Prefix', backend: { service: { name, port: { number: port } } } }]
      added.push(
        object('networking.k8s.io/v1', 'Ingress', { ingressClassName: 'nginx', rules: [{ host, http: { paths } }] }),
      )
    } else {
      const rules = [{ matches: [{ path: { value: path } }], backendRefs: [{ name, port }] }]
      added.push(
        object(gatewayApi, 'HTTPRoute', {
          parentRefs: [{ namespace: 'team-0', name: 'edge' }],
          hostnames: [host],
          rules,
        }),
      )
    }
    const rules = [{ from: [{ source: { namespaces: [namespace] } }] }, { to: [{ operation: { methods: ['GET'] } }] }]
    if (index % 4 === 1)
      added.push(
        object('security.istio.io/v1', 'AuthorizationPolicy', { selector: { matchLabels: spec.selector }, rules }),
      )
  }
  return [...items, ...added]
}
