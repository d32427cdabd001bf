// An ordinary busy cluster. No application gains or loses a dependency: only nodes, pods, previews and outside addresses change.
import { Cluster, day, hour, minute, today } from './sim.mjs'

/** Calls `atSix(cluster, n)` at 06:00 of each day. */
export async function runBusyCluster({ days, seed, flags = [], atSix }) {
  const first = today - days * day
  const c = new Cluster(first - 20 * day, seed)
  const events = []
  const at = (time, run) => events.push({ time, run })
  const after = (seconds, run) => at(c.now + seconds, run)
  const fixed = [1, 2, 3].map(() => c.node(20 * day))
  const spots = () => c.nodes.filter((node) => !fixed.includes(node) && !node.isLeaving)
  const anywhere = () => c.pick([...fixed, ...spots()])
  const outside = (name, prefix, size) => (pod) =>
    c.call(pod, `${prefix}.${c.between(1, size)}`, 443, { dnsName: name })
  const [bucket, cards, git, packages] = [
    outside('bucket.store.example', '11.20.0', 200),
    outside('api.cards.example', '11.30.0', 2),
    outside('git.example', '11.40.0', 1),
    outside('packages.example', '11.50.0', 12),
  ]
  const dns = c.app('kube-system/kube-dns', {
    ports: [53],
    protocol: 'UDP',
    address: '10.96.0.10',
    selector: { 'k8s-app': 'kube-dns' },
  })
  const postgres = c.app('data/postgres', { kind: 'StatefulSet', ports: [5432] })
  const redis = c.app('data/redis', { kind: 'StatefulSet', ports: [6379] })
  const logs = c.app('monitoring/logs', { kind: 'StatefulSet', ports: [3100] })
  const login = c.app('auth/login', { ports: [8080, 9090], calls: [postgres] })
  const pay = c.app('payments/pay', { ports: [8080, 9090], calls: [postgres, cards] })
  const api = c.app('shop/api', {
    ports: [8080, 9090],
    calls: [postgres, redis, pay, login],
    labels: { version: 'v0' },
    env: { DB_URL: 'postgres://postgres.data:5432/shop' },
  })
  const web = c.app('shop/web', {
    ports: [8080, 9090],
    calls: [api, login],
    labels: { version: 'v0' },
    env: { API_URL: 'http://api:8080' },
  })
  const worker = c.app('shop/worker', { calls: [redis, postgres], labels: { version: 'v0' } })
  const direct = (isTarget, port) => (pod) => {
    for (const app of c.apps.filter(isTarget))
      for (const one of app.pods) c.call(pod, one, port, one.node.isDead && { failure: 'unanswered' })
  }
  const visitors = (pod) => {
    for (let n = 0; n < 6; n++)
      c.call(`11.${c.between(100, 250)}.${c.between(0, 250)}.${c.between(1, 250)}`, pod, n ? 443 : 80, { count: 1 })
  }
  const proxy = c.app('ingress/proxy', {
    ports: [443, 80],
    service: { type: 'LoadBalancer', externalTrafficPolicy: 'Local' },
    calls: [visitors, direct(({ name }) => name === 'web' || name === 'login', 8080)],
  })
  const kubelets = (pod) => {
    for (const node of c.nodes) c.call(pod, node.address, 10250, node.isDead && { failure: 'unanswered' })
  }
  const prometheus = c.app('monitoring/prometheus', {
    kind: 'StatefulSet',
    calls: [kubelets, direct(({ ports }) => ports.includes(9090), 9090)],
  })
  const shipper = c.app('monitoring/shipper', { kind: 'DaemonSet', calls: [logs] })
  const manager = c.app('ci/manager', { calls: [git] })
  const backup = c.app('data/backup', { kind: 'CronJob', calls: [postgres, bucket, bucket] })
  const settle = c.app('payments/settle', { kind: 'CronJob', schedule: '0 3 * * 1', calls: [postgres, cards] })
  const sweep = c.app('shop/sweep', { kind: 'CronJob', schedule: '0 */8 * * *', calls: [api] })

  const work = (pod) => {
    if (pod.endedAt || pod.node.isDead) return
    if (pod.app.calls) c.call(pod, dns)
    for (const to of pod.app.calls ?? []) {
      const backend = to.pods && c.pick(to.pods)
      backend
        ? c.call(pod, to, undefined, { backend, failure: backend.node.isDead && 'unanswered' })
        : to.pods || to(pod)
    }
  }
  const start = (app, node = anywhere()) => {
    const pod = c.pod(app, node)
    after(5, () => work(pod))
    return pod
  }
  const job = (app, seconds, node) => {
    const pod = start(app, node)
    after(seconds, () => (app.kind === 'CronJob' ? pod.endedAt || c.end(pod) : c.removeApp(app)))
  }
  const roll = (app, labels = app.labels) => {
    c.revise(app, labels)
    for (const pod of app.pods)
      if (!pod.node.isDead) {
        c.end(pod)
        start(app, pod.node)
      }
  }
  // Pods start 5 s after the node is ready, and the agent after 10 to 40 s, because both must pull an image.
  const addNode = (apps) => {
    const node = c.node(c.between(10, 40))
    after(5, () => [shipper, ...apps].map((app) => start(app, node)))
    after(60, () => [...node.pods, ...prometheus.pods].map(work))
  }
  const movable = (node) => [...node.pods].map(({ app }) => app).filter(({ kind }) => kind === 'Deployment')
  const drain = (node) => {
    node.isLeaving = true
    for (const pod of node.pods)
      if (pod.app !== shipper) {
        c.end(pod)
        if (pod.app.kind === 'Deployment' && pod.app.pods.length < (pod.app.least ?? 2)) start(pod.app, c.pick(fixed))
      }
    after(60, async () => {
      await c.report()
      c.removeNode(node)
    })
  }
  // The node stops without notice. Its clients time out until the Node is deleted, two minutes later.
  const reclaim = (node) => {
    node.isLeaving = true
    after(2, async () => {
      await c.report()
      Object.assign(node, { isDead: true, agentAt: Infinity })
    })
    after(20, () => {
      for (const pod of [proxy, prometheus, web].flatMap(({ pods }) => pods)) work(pod)
      return c.report()
    })
    after(85, () => c.report())
    after(120, () => {
      const apps = movable(node)
      c.removeNode(node)
      addNode(apps)
    })
    after(200, () => c.report(true))
  }
  const preview = (name) => {
    c.namespace(name, { purpose: 'preview' })
    const own = c.app(`${name}/api`, { ports: [8080, 9090], calls: [login], least: 1 })
    const apps = [own, c.app(`${name}/web`, { ports: [8080, 9090], calls: [own], least: 1 })]
    for (const app of apps) start(app)
    after(c.between(5, 60) * hour + 17 * minute, () => {
      for (const app of apps) c.removeApp(app)
      c.delete('Namespace', undefined, name)
    })
  }
  const lasting = [
    dns,
    dns,
    postgres,
    redis,
    logs,
    login,
    login,
    pay,
    pay,
    api,
    api,
    web,
    web,
    worker,
    worker,
    proxy,
    proxy,
    prometheus,
    manager,
  ]
  for (const [n, app] of lasting.entries()) c.pod(app, fixed[n % 3])
  for (const node of fixed) c.pod(shipper, node)
  c.now = first
  at(first + hour, () => addNode([web, worker]))
  // The restart that the guide asks for.
  at(first + day + 10 * hour, () => [...new Set(lasting), shipper].map((app) => roll(app)))
  let pull = 100
  for (let n = 0; n < days; n++) {
    const on = (hours, run) => at(first + n * day + Math.round(hours * hour), run)
    on(13, () => [proxy, prometheus].flatMap(({ pods }) => pods).map(work))
    on(6, async () => {
      c.apps.flatMap(({ pods }) => pods).map(work)
      await c.settle()
      await atSix(c, n)
    })
    on(2, () => job(backup, 300))
    for (const hours of [0.01, 8, 16]) on(hours, () => job(sweep, 20))
    if (n % 7 === 0) on(3, () => job(settle, 600))
    on(8.5, () => addNode([web, api, worker]))
    on(20, () => spots().length > 1 && drain(spots()[0]))
    if (c.random() < 1 / 3) on(c.between(2, 22) + 0.7, () => reclaim(c.pick(spots())))
    // An upgrade of the agents, every two weeks.
    if (n % 14 === 10)
      for (const k of [0, 1, 2, 3, 4])
        on(15 + k / 30, async () => {
          if (!c.nodes[k]) return
          await c.report()
          c.nodes[k].agentAt = c.now + c.between(10, 40)
        })
    if (n % 7 > 4) continue
    on(13.9, () =>
      job(
        c.app(`shop/migrate-${c.word(7, '0123456789abcdef')}`, {
          kind: 'Job',
          selector: { app: 'migrate' },
          calls: [postgres],
        }),
        60,
      ),
    )
    on(14, () => [web, api, worker].map((app) => roll(app, { version: `v${n + 1}` })))
    on(11, () => {
      pull += c.between(1, 4)
      preview(`pr-${pull}`)
    })
    for (const hours of [9.2, 10.5, 13.2, 16.4])
      on(hours, () => {
        const slot = `runner-k3xq9tza-project-${c.pick([7, 7, 7, 12, 12, 31])}-concurrent-${c.pick([0, 0, 0, 1, 1, 2])}`
        job(
          c.app(`ci/${slot}-${c.word(8, 'abcdefghijklmnopqrstuvwxyz0123456789')}`, {
            kind: 'Pod',
            selector: { role: 'build', pod: slot },
            calls: [git, packages, packages],
          }),
          5 * minute,
        )
      })
  }
  await c.start(...flags)
  await c.report()
  while (events.sort((a, b) => a.time - b.time)[0]?.time <= first + (days - 1) * day + 6 * hour) {
    c.now = Math.max(c.now, events[0].time)
    await events.shift().run()
  }
  return c
}
