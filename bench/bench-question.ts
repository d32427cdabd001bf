/** Measures what one question reads from a large cluster, through an API server with pages and selectors. */
import { fork } from 'node:child_process'
import { once } from 'node:events'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { type ApiServer, startApiServer } from '../test/cluster/api-server'
import { writeConfig } from '../test/cluster/kubeconfig'
import { ipOf, live, liveApp, liveIngress, liveNode } from '../test/cluster/team-objects'
import { row, run, type Usage } from './bench-check'
import type { Row } from './print-rows'

const questions = {
  'a failing Service': ['explain', 'team-7/app-3'],
  'a source and a target': ['explain', 'team-8/app-0', 'team-7/app-3'],
  'a line with a full name': ['explain', 'dial tcp app-3.team-7.svc.cluster.local:80: connect: connection refused'],
  'a healthy Service': ['explain', 'team-9/app-3'],
  'a line without a cause': ['explain', 'dial tcp app-3.team-9.svc.cluster.local:80: i/o timeout'],
  'two healthy ends': ['explain', 'team-8/app-0', 'team-9/app-3'],
}

type Measured = Usage & { readonly bytes: number }

export async function benchQuestion(rounds: number, directory: string): Promise<readonly Row[]> {
  async function measure(pods: number, commands: readonly (readonly string[])[]): Promise<readonly Measured[]> {
    const server = await serve(pods)
    try {
      const results: Measured[] = []
      for (const command of commands) {
        const [before, runs] = [server.bytes(), [] as Usage[]]
        while (runs.length < (command[0] === 'check' ? 1 : rounds))
          runs.push(
            await run([...command, '--kubeconfig', writeConfig(directory, { server: server.url })], '.', [0, 1, 3]),
          )
        const median = runs.sort((a, b) => a.cpuSeconds - b.cpuSeconds)[runs.length >> 1]
        results.push({ ...median, bytes: (server.bytes() - before) / runs.length })
      }
      return results
    } finally {
      await server.close()
    }
  }
  const commands = Object.values(questions)
  const small = await measure(3000, commands)
  const [check, ...medium] = await measure(30_000, [['check'], ...commands])
  const large = await measure(150_000, commands.slice(0, 4))
  const inUi = await measureSecondQuestion(directory)
  const size = ({ bytes }: Measured): string => `${(bytes / 1e6).toFixed(1)} MB`
  const rows = Object.keys(questions).flatMap((title, at): readonly Row[] => [
    [
      `explain of ${title} at 30,000 pods: bytes against check`,
      size(medium[at]),
      size(check),
      (medium[at].bytes / check.bytes).toFixed(3),
      at < 3 ? '0.1' : '0.15',
    ],
    row('The same: CPU time against 3,000 pods', '2', medium[at], small[at], 'cpuSeconds'),
    ...(large[at] ? [row('The same at 150,000 pods', '250 MB', large[at])] : []),
  ])
  const times = [inUi, check.cpuSeconds].map((seconds) => `${seconds.toFixed(2)} s`)
  const title = 'A second question in portolan ui at 30,000 pods: CPU time against check'
  return [...rows, [title, ...times, (inUi / check.cpuSeconds).toFixed(3), '0.05']]
}

/** Each response takes 40 ms, and a watch stays open without events. */
function serve(pods: number): Promise<ApiServer> {
  return startApiServer({
    objects: clusterOf(pods),
    delayMs: 40,
    meddle({ url = '' }, response) {
      if (url.includes('watch=')) response.writeHead(200, { 'content-type': 'application/json' }).flushHeaders()
      if (url.includes('/log?')) setTimeout(() => response.end(`${new Date().toISOString()} ready\n`), 40)
      return url.includes('watch=') || url.includes('/log?')
    },
  })
}

const reportCpu = 'data:text/javascript,process.on("message",()=>process.send(process.cpuUsage()))'

/** The median CPU time of the questions after the first, in seconds. */
async function measureSecondQuestion(directory: string): Promise<number> {
  const server = await serve(30_000)
  const words = ['ui', '--kubeconfig', writeConfig(directory, { server: server.url })]
  const child = fork('bin/portolan.js', words, { execArgv: ['--import', reportCpu], silent: true })
  async function cpuSeconds(): Promise<number> {
    child.send('')
    const [{ user, system }] = await once(child, 'message')
    return (user + system) / 1e6
  }
  try {
    const [, url, token] = /(http:\S+\/)#token=(\S+)/.exec(String(await once(child.stdout, 'data'))) ?? []
    const times: number[] = []
    for (const team of [9, 10, 11, 12]) {
      const before = await cpuSeconds()
      const response = await fetch(`${url}api/v1/dependency?to=team-${team}/app-3`, {
        headers: { authorization: `Bearer ${token}` },
      })
      const text = await response.text()
      if (JSON.parse(text).status !== 'ok') throw new Error(`portolan ui answered: ${text}`)
      times.push((await cpuSeconds()) - before)
    }
    return times.slice(1).sort((a, b) => a - b)[1]
  } finally {
    child.kill('SIGKILL')
    await server.close()
  }
}

/** A namespace has 100 pods. A node has 30 and kube-proxy, as at the limits of Kubernetes. Pods and nodes are about 4 kB each. */
function clusterOf(pods: number): readonly RawObject[] {
  const nodes = pods / 30
  const times = <T>(length: number, make: (index: number) => T): T[] =>
    Array.from({ length }, (_, index) => make(index))
  const fieldsV1 = Object.fromEntries(times(150, (index) => [`f:someFieldName${index}`, {}]))
  const podMeta = { managedFields: [{ manager: 'kubelet', fieldsV1 }] }
  const images = times(30, (index) => ({
    names: [`registry.example/app-${index}@sha256:${'0'.repeat(64)}`],
    sizeBytes: 1e8,
  }))
  const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'DaemonSet', name: 'kube-proxy', uid: 'x', controller: true }]
  const proxy = (index: number): RawObject => {
    const containers = [{ name: 'kube-proxy', image: 'registry.k8s.io/kube-proxy:v1.34.3' }]
    const status = { phase: 'Running', podIP: ipOf(1, index + 1), conditions: [{ type: 'Ready', status: 'True' }] }
    const spec = { nodeName: `node-${index}`, hostNetwork: true, containers }
    return live('v1', 'Pod', `kube-system/kube-proxy-${index}`, { spec, status }, { ...podMeta, ownerReferences })
  }
  const app = (team: number, index: number): readonly RawObject[] =>
    liveApp({
      key: `team-${team}/app-${index}`,
      number: 20 + 10 * team + index,
      replicas: 10,
      nodes,
      podMeta,
      calls: [index < 9 ? `http://app-${index + 1}` : 'http://app-9.team-0'],
      fault: team === 7 && index === 3 ? 'not-ready' : undefined,
    })
  return [
    live('v1', 'Namespace', 'kube-system'),
    liveApp({ key: 'kube-system/kube-dns', number: 10, port: 53, replicas: 2 }),
    times(nodes, (index) => [liveNode(index, { images }), proxy(index)]),
    times(pods / 100, (team) => [
      live('v1', 'Namespace', `team-${team}`),
      liveIngress(`team-${team}/app-0`, `team${team}.example.com`),
      times(10, (index) => app(team, index)),
    ]),
  ].flat(4)
}
