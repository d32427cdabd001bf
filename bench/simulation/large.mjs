// node large.mjs NAMESPACES DIR writes objects.json, flows.jsonl and a default deny for each namespace of 20 workloads.
import { mkdirSync, writeFileSync } from 'node:fs'
import { Cluster, day, today } from './sim.mjs'

/** Each workload has two pods, calls two neighbors and a shared service, and is scraped. */
export function largeCluster(count) {
  const c = new Cluster(today - 9 * day)
  for (let n = 0; n < count; n++) c.node()
  c.now += 100
  const dns = c.app('kube-system/kube-dns', {
    ports: [53],
    protocol: 'UDP',
    address: '10.96.0.10',
    selector: { 'k8s-app': 'kube-dns' },
  })
  const [scraper, login] = [c.app('monitoring/scraper'), c.app('auth/login', { ports: [8080] })]
  const names = Array.from({ length: count }, (_, n) => `team${n}`)
  const edges = names.flatMap((name) =>
    Array.from({ length: 20 }, (_, n) =>
      c.app(`${name}/app${n}`, { ports: [8080, 9090], env: { NEXT_URL: `http://app${(n + 1) % 20}:8080` } }),
    ).flatMap((app, n, all) => [
      [app, dns, 53],
      [app, login, 8080],
      [app, all[(n + 1) % 20], 8080],
      [app, all[(n + 7) % 20], 8080],
      [scraper, app, 9090],
    ]),
  )
  for (const app of c.apps) for (const _ of [1, 2]) c.pod(app, c.pick(c.nodes))
  return { c, edges, names }
}

if (process.argv[1].endsWith('large.mjs')) {
  const [{ c, edges, names }, folder] = [largeCluster(Number(process.argv[2])), process.argv[3]]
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
    `${JSON.stringify({ firstSeen: time(9), lastSeen: time(0), days: [9, 6, 3, 0].map((n) => time(n).slice(0, 10)), hits: 90, direction, protocol: port === 53 ? 'UDP' : 'TCP', decision: 'ALLOW', pod, peer })}\n`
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
