// A small cluster in which servers move, releases get new Deployments, nodes join, and workloads are renamed or retired.
import { Cluster, day, hour, today } from './sim.mjs'

/** The days of the events, counted from the start. A CronJob keeps its labels at `renaming`, and gets new ones at `relabeling`. */
const eventDays = {
  retirement: 10,
  flagOff: 11,
  failovers: [14, 24],
  apiServer: 19,
  upload: 21,
  uploadToUsualName: 23,
  renaming: 16,
  relabeling: 26,
  debugging: 30,
  alerts: [2, 36],
}

/** Someone installs a package from a debug container. */
export const packageMirror = '11.98.0.7'

const databases = ['10.20.1.15', '10.20.2.77', '10.20.37.4']
const apiServers = ['172.16.4.10', '172.16.9.31']

/** Calls `atSix(cluster, n)` at 06:00 of each day. */
export async function runMonths({ days, seed, atSix }) {
  const first = today - days * day
  const c = new Cluster(first - 20 * day, seed)
  const nodes = [1, 2, 3].map(() => c.node(20 * day))
  const state = { database: databases[0], apiServer: apiServers[0], hasFlag: true }
  const dns = c.app('kube-system/kube-dns', {
    ports: [53],
    protocol: 'UDP',
    address: '10.96.0.10',
    selector: { 'k8s-app': 'kube-dns' },
  })
  const orders = (pod) => c.call(pod, state.database, 5432, { dnsName: 'orders.db.example.com' })
  const flags = (pod, bytes) =>
    c.call(pod, `11.20.${c.between(0, 250)}.9`, 443, { dnsName: 'flags.example.com', bytes })
  const archive = (pod) =>
    c.call(pod, `11.30.${c.between(0, 250)}.9`, 443, { dnsName: 'archive.example.com', bytes: c.between(4, 9) * 1e9 })
  const visitors = (pod) => {
    for (let n = 0; n < 12; n++) c.call(`11.${c.between(100, 250)}.${c.between(0, 250)}.7`, pod, 8443)
  }
  const kubelets = (pod) => c.nodes.map((node) => c.call(pod, node.address, 10250))
  const apiServer = (pod) => c.call(pod, state.apiServer, 6443)
  const pricing = c.app('shop/pricing', { kind: 'None', ports: [8080] })
  const recs = c.app('shop/recs', { ports: [8080] })
  const legacy = c.app('shop/legacy', { ports: [8080] })
  const api = c.app('shop/api', {
    calls: [orders, flags, pricing, legacy, (pod) => state.hasFlag && c.call(pod, recs)],
  })
  const ledger = c.app('billing/ledger', { calls: [orders, apiServer, archive] })
  const prometheus = c.app('monitoring/prometheus', { kind: 'StatefulSet', calls: [kubelets, apiServer] })
  const backup = c.app('billing/backup', { kind: 'CronJob', schedule: '0 3 * * 1', calls: [orders, archive] })
  const pager = (pod) => c.call(pod, `11.40.${c.between(0, 250)}.9`, 443, { dnsName: 'pager.example.com' })
  const alertmanager = c.app('monitoring/alertmanager', { kind: 'StatefulSet', ports: [9093] })
  const edge = c.app('shop/edge', {
    ports: [8443],
    service: { type: 'LoadBalancer', externalTrafficPolicy: 'Local' },
    calls: [visitors],
  })
  const nightlyJob = (name, app) =>
    c.app(`shop/${name}`, { kind: 'CronJob', schedule: '0 3 * * *', selector: { app }, calls: [orders, pricing] })
  let report = nightlyJob('report', 'report')
  const renameReport = (name, app) => {
    c.removeApp(report)
    report = nightlyJob(name, app)
  }

  const work = (pod) => {
    if (pod.app !== dns) c.call(pod, dns)
    for (const to of pod.app.calls ?? []) {
      if (typeof to === 'function') to(pod)
      else if (to.pods.length > 0) c.call(pod, to)
    }
  }
  const publishApiServer = () =>
    c.put(
      'EndpointSlice',
      'default',
      'kubernetes',
      {
        addressType: 'IPv4',
        endpoints: [{ addresses: [state.apiServer], conditions: { ready: true } }],
        ports: [{ name: 'https', port: 6443, protocol: 'TCP' }],
      },
      { labels: { 'kubernetes.io/service-name': 'kubernetes' } },
    )
  let release
  const deployRelease = (number) => {
    const former = release
    const selector = { app: 'pricing', version: `v${number}` }
    release = c.app(`shop/pricing-v${number}`, { selector, calls: [orders] })
    c.pod(release, c.pick(nodes))
    pricing.pods = release.pods
    c.slice(pricing)
    if (former) c.removeApp(former)
  }
  const changeCluster = (n) => {
    const failovers = eventDays.failovers.filter((one) => one <= n).length
    state.database = databases[failovers]
    state.apiServer = apiServers[Number(n >= eventDays.apiServer)]
    state.hasFlag = n < eventDays.flagOff
    if (n === eventDays.apiServer) publishApiServer()
    if (n === eventDays.retirement) c.removeApp(legacy)
    if (n === eventDays.upload) c.call(api.pods[0], '11.99.0.7', 443, { dnsName: 'drop.example.net', bytes: 3e9 })
    if (n === eventDays.uploadToUsualName) flags(api.pods[0], 3e9)
    if (n === eventDays.debugging) c.call(api.pods[0], packageMirror, 80, { dnsName: 'packages.example.org' })
    if (eventDays.alerts.includes(n)) {
      c.call(prometheus.pods[0], alertmanager)
      pager(alertmanager.pods[0])
    }
    if (n % 5 === 0) deployRelease(41 + n / 5)
    if (n > 10 && n % 6 === 0) c.node()
  }

  c.namespace('default')
  c.put('Service', 'default', 'kubernetes', {
    spec: {
      type: 'ClusterIP',
      clusterIP: '10.96.0.1',
      ports: [{ name: 'https', port: 443, targetPort: 6443, protocol: 'TCP' }],
    },
  })
  publishApiServer()
  for (const [n, app] of [dns, recs, legacy, api, ledger, prometheus, alertmanager, edge].entries())
    c.pod(app, nodes[n % 3])
  c.now = first
  await c.start()
  await c.report()
  for (let n = 0; n < days; n++) {
    c.now = first + n * day + 2 * hour
    changeCluster(n)
    c.now += hour
    const runs = (n % 7 === 0 ? [report, backup] : [report]).map((job) => c.pod(job, nodes[0]))
    c.now += 5
    for (const pod of c.apps.flatMap((app) => (app === pricing ? [] : app.pods))) work(pod)
    c.now += 300
    for (const run of runs) c.end(run)
    if (n === eventDays.renaming) renameReport('summary', 'report')
    if (n === eventDays.relabeling) renameReport('digest', 'digest')
    c.now = first + n * day + 6 * hour
    await c.settle()
    await atSix(c, n)
  }
  return c
}
