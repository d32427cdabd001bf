// node large.mjs NAMESPACES DIR [WORKLOADS] writes objects.json, flows.jsonl and a default deny for each namespace of 20 workloads.
import { mkdirSync, writeFileSync } from 'node:fs'
import { Cluster, day, today } from './sim.mjs'

/** Each workload has two pods, calls two neighbors and a shared service, and is scraped. */
export function largeCluster(count, size = 20) {
  const c = new Cluster(today - 9 * day)
  for (let n = 0; n < (count * size) / 20; n++) c.node()
  c.now += 100
  const dns = c.app('kube-system/kube-dns', {
    ports: [53],
    protocol: 'UDP',
    address: '10.96.0.10',
    selector: { 'k8s-app': 'kube-dns' },
  })
  const [scraper, login] = [c.app('monitoring/scraper'), c.app('auth/login', { ports: [8080] })]
  const names = Array.from({ length: count }, (_, n) => `team${n}`)
  // The neighbors are in the same 20 workloads, whatever the size of a namespace.
  const neighborOf = (n, distance) => n - (n % 20) + ((n + distance) % 20)
  const namespaceOf = (n) => names[Math.floor(n / size)]
  const edges = Array.from({ length: count * size }, (_, n) => {
    const next = neighborOf(n, 1)
    const host = namespaceOf(next) === namespaceOf(n) ? `app${next % 20}` : `app${next % 20}.${namespaceOf(next)}`
    return c.app(`${namespaceOf(n)}/app${n % 20}`, { ports: [8080, 9090], env: { NEXT_URL: `http://${host}:8080` } })
  }).flatMap((app, n, all) => [
    [app, dns, 53],
    [app, login, 8080],
    [app, all[neighborOf(n, 1)], 8080],
    [app, all[neighborOf(n, 7)], 8080],
    [scraper, app, 9090],
  ])
  for (const app of c.apps) for (const _ of [1, 2]) c.pod(app, c.pick(c.nodes))
  return { c, edges, names }
}

if (process.argv[1].endsWith('large.mjs')) {
  const [count, folder, size = 20] = process.argv.slice(2)
  const { c, edges, names } = largeCluster(Number(count), Number(size))
  const time = (ago) => new Date((today - ago * day) * 1000).toISOString()
  const end = ({ kind, name, pods: [pod] }, port) => ({
    kind: 'pod',
    namespace: pod.namespace,
    name: pod.name,
    uid: pod.uid,
    address: pod.address,
    workload: { kind, name },
    labels: { ...pod.app.labels },
    port,
  })
  const row = (direction, pod, peer, port) =>
    `${JSON.stringify({ firstSeen: time(9), lastSeen: time(0), days: [9, 8, 7, 6, 5, 4, 3, 2, 1, 0].map((n) => time(n).slice(0, 10)), hits: 90, direction, protocol: port === 53 ? 'UDP' : 'TCP', decision: 'ALLOW', pod, peer })}\n`
  for (const name of names) {
    mkdirSync(`${folder}/policies/${name}`, { recursive: true })
    writeFileSync(
      `${folder}/policies/${name}/deny.yaml`,
      `apiVersion: networking.k8s.io/v1\nkind: NetworkPolicy\nmetadata: {name: deny, namespace: ${name}}\nspec: {podSelector: {}, policyTypes: [Ingress, Egress]}\n`,
    )
  }
  writeFileSync(
    `${folder}/objects.json`,
    JSON.stringify({ apiVersion: 'v1', kind: 'List', items: [...c.objects.values()] }),
  )
  writeFileSync(
    `${folder}/flows.jsonl`,
    edges
      .map(
        ([from, to, port]) =>
          row('EGRESS', end(from, 0), end(to, port), port) + row('INGRESS', end(to, port), end(from, 0), port),
      )
      .join(''),
  )
}
