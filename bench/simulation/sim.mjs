// A simulated cluster around a real broker: a mock API server, a controller and one agent for each node, all on loopback.
// PORTOLAN_JS is the path of bin/portolan.js. Times are Unix seconds. Nothing enforces policies.
import { execFile, fork } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'

export const [minute, hour, day] = [60, 3600, 86400]
export const today = Math.floor(Date.now() / 864e5) * day
const iso = (time) => new Date(time * 1000).toISOString().replace('.000', '')
const groups = {
  v1: 'Pod Service Node Namespace ConfigMap',
  'apps/v1': 'Deployment ReplicaSet DaemonSet StatefulSet',
  'batch/v1': 'Job CronJob',
  'discovery.k8s.io/v1': 'EndpointSlice',
  'networking.k8s.io/v1': 'NetworkPolicy Ingress IngressClass',
}
const plural = (kind) => `${kind.toLowerCase().replace(/s$/, 'se').replace(/y$/, 'ie')}s`
const groupOf = (kind) => Object.keys(groups).find((one) => groups[one].split(' ').includes(kind))
const listen = async (server) => {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return server.address().port
}

export class Cluster {
  objects = new Map()
  watches = new Set()
  nodes = []
  apps = []
  posts = []
  version = 1
  serial = 0
  nodeCount = 0
  services = 0
  constructor(now, seed = 1) {
    Object.assign(this, { now, seed, folder: mkdtempSync(`${tmpdir()}/sim-`) })
  }
  random() {
    this.seed = (this.seed * 48271) % 2147483647
    return this.seed / 2147483647
  }
  between(low, high) {
    return low + Math.floor(this.random() * (high - low + 1))
  }
  pick(list) {
    return list[this.between(0, list.length - 1)]
  }
  word(length, letters = 'bcdfghjklmnpqrstvwxz2456789') {
    return Array.from({ length }, () => this.pick(letters)).join('')
  }

  put(kind, namespace, name, body = {}, meta = {}) {
    const key = `${kind}/${namespace}/${name}`
    const old = this.objects.get(key)
    const metadata = {
      name,
      namespace,
      uid: `uid-${++this.serial}`,
      creationTimestamp: iso(this.now),
      ...old?.metadata,
      ...meta,
      resourceVersion: `${++this.version}`,
    }
    this.objects.set(key, { apiVersion: groupOf(kind), kind, metadata, ...body })
    return this.announce(old ? 'MODIFIED' : 'ADDED', this.objects.get(key))
  }
  delete(kind, namespace, name) {
    const old = this.objects.get(`${kind}/${namespace}/${name}`)
    if (this.objects.delete(`${kind}/${namespace}/${name}`)) this.announce('DELETED', old)
  }
  announce(type, object) {
    for (const { kind, response } of this.watches)
      if (kind === object.kind) response.write(`${JSON.stringify({ type, object })}\n`)
    return object
  }
  async serve(request, response) {
    const { pathname, searchParams } = new URL(request.url, 'http://api')
    const send = (body, status = 200) =>
      response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body))
    if (request.method === 'POST') return send(this.authorize(JSON.parse(Buffer.concat(await request.toArray()))), 201)
    if (pathname === '/version') return send({ major: '1', minor: '34', gitVersion: 'v1.34.3' })
    if (pathname === '/api') return send({ versions: ['v1'] })
    const versions = Object.keys(groups)
      .slice(1)
      .map((groupVersion) => ({ groupVersion, version: 'v1' }))
    if (pathname === '/apis')
      return send({
        groups: versions.map((one) => ({
          name: one.groupVersion.split('/')[0],
          versions: [one],
          preferredVersion: one,
        })),
      })
    const [, group, namespace, resource, name] =
      /^\/apis?\/((?:[^/]+\/)?v1)(?:\/namespaces\/([^/]+)(?=\/))?(?:\/(\w+))?(?:\/([^/]+))?$/.exec(pathname) ?? []
    const kinds = groups[group]?.split(' ')
    if (kinds && !resource)
      return send({
        groupVersion: group,
        resources: kinds.map((kind) => ({
          kind,
          name: plural(kind),
          verbs: ['get', 'list', 'watch'],
          namespaced: !/^Node|^Namespace|Class/.test(kind),
        })),
      })
    const kind = kinds?.find((one) => plural(one) === resource)
    const items = [...this.objects.values()].filter(
      ({ kind: own, metadata }) =>
        own === kind && (!namespace || metadata.namespace === namespace) && (!name || metadata.name === name),
    )
    if (!kind || (name && !items[0])) return send({ kind: 'Status', reason: 'NotFound', code: 404 }, 404)
    if (!searchParams.has('watch'))
      return send(name ? items[0] : { metadata: { resourceVersion: `${this.version}` }, items })
    response.writeHead(200, { 'content-type': 'application/json' }).flushHeaders()
    if (Number(searchParams.get('resourceVersion')) < this.version)
      return response.end(
        `${JSON.stringify({ type: 'ERROR', object: { kind: 'Status', code: 410, reason: 'Expired' } })}\n`,
      )
    const watch = { kind, response }
    this.watches.add(watch)
    const timer = setInterval(
      () =>
        response.write(
          `${JSON.stringify({ type: 'BOOKMARK', object: { kind, metadata: { resourceVersion: `${this.version}` } } })}\n`,
        ),
      20000,
    ).unref()
    response.on('close', () => {
      this.watches.delete(watch)
      clearInterval(timer)
    })
  }
  /** The token `team-NS` may list the pods of the namespace NS. */
  authorize({ spec: { token, audiences, user, resourceAttributes } }) {
    return {
      status: token
        ? { authenticated: token.startsWith('team-'), audiences, user: { username: token } }
        : { allowed: user === `team-${resourceAttributes?.namespace}` },
    }
  }

  async start(...flags) {
    if (!this.api) {
      this.api = createServer((request, response) => this.serve(request, response))
      const server = `http://127.0.0.1:${await listen(this.api)}`
      await writeFile(
        `${this.folder}/kubeconfig`,
        JSON.stringify({
          'current-context': 'sim',
          contexts: [{ name: 'sim', context: { cluster: 'c', user: 'u' } }],
          clusters: [{ name: 'c', cluster: { server } }],
          users: [{ name: 'u', user: {} }],
        }),
      )
      const spare = createServer()
      this.url = `http://127.0.0.1:${await listen(spare)}`
      spare.close()
    }
    const store = flags.includes('--database') || flags.includes('--data') ? [] : ['--data', `${this.folder}/data`]
    this.broker = fork(
      process.env.PORTOLAN_JS,
      [
        'broker',
        '--insecure',
        '--listen',
        this.url.slice(7),
        '--kubeconfig',
        `${this.folder}/kubeconfig`,
        '--log-level',
        'error',
        '--requests-per-minute',
        '0',
        ...store,
        ...flags,
      ],
      {
        execArgv: ['--require', new URL('clock.cjs', import.meta.url).pathname],
        env: { ...process.env, SIM_NOW: this.now * 1000 },
        stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
      },
    )
    while (!(await fetch(`${this.url}/health`).catch(() => {}))?.ok) {
      await sleep(200)
      if (this.broker.exitCode !== null) throw new Error('the broker ended')
    }
  }
  async stop() {
    this.broker.kill('SIGKILL')
    await once(this.broker, 'exit')
    rmSync(this.folder, { recursive: true })
    this.api.close().closeAllConnections()
  }
  async request(path, body) {
    const headers = {
      'content-type': 'application/json',
      connection: 'close',
      authorization: `Bearer ${process.env.BROKER_TOKEN_ADMIN ?? 'none'}`,
    }
    const response = await fetch(this.url + path, {
      headers,
      ...(body && { method: 'POST', body: JSON.stringify(body) }),
    })
    const answer = await response.json()
    if (!response.ok || answer.rejected) throw new Error(`${path}: ${JSON.stringify(answer)}`)
    return answer
  }
  async setClock(jobs) {
    this.broker.send({ now: this.now * 1000, jobs })
    await once(this.broker, 'message')
  }

  /** Its agent starts after `delay` seconds. */
  node(delay = 0) {
    const n = ++this.nodeCount
    const cidr = Array.from({ length: 250 }, (_, k) => (n + k) % 250).find(
      (k) => !this.nodes.some((one) => one.cidr === k),
    )
    const node = {
      name: `node-${n}`,
      address: `192.168.${(n * 7) % 16}.${((n * 89) % 241) + 10}`,
      cidr,
      createdAt: this.now,
      agentAt: this.now + delay,
      pods: new Set(),
      changed: new Set(),
      flows: [],
      next: 0,
      lost: {},
    }
    node.uid = this.put('Node', undefined, node.name, {
      spec: { podCIDR: `10.244.${cidr}.0/24` },
      status: {
        addresses: [{ type: 'InternalIP', address: node.address }],
        conditions: [{ type: 'Ready', status: 'True' }],
      },
    }).metadata.uid
    this.nodes.push(node)
    return node
  }
  /** Its agent sends no further report. */
  removeNode(node) {
    for (const pod of node.pods) this.end(pod)
    this.nodes = this.nodes.filter((one) => one !== node)
    this.delete('Node', undefined, node.name)
  }
  namespace(name, labels) {
    if (!this.objects.has(`Namespace/undefined/${name}`))
      this.put('Namespace', undefined, name, {}, { labels: { 'kubernetes.io/metadata.name': name, ...labels } })
  }
  /** A workload, with a Service if it has ports. The kind `Pod` has no owner. */
  app(path, options = {}) {
    const [namespace, name] = path.split('/')
    const app = {
      namespace,
      name,
      kind: 'Deployment',
      ports: [],
      protocol: 'TCP',
      selector: { app: name },
      pods: [],
      env: {},
      ...options,
    }
    this.namespace(namespace)
    this.apps.push(app)
    if (app.ports.length > 0) {
      if (app.address === undefined) this.services++
      app.address ??= `10.96.${1 + (this.services >> 7)}.${(this.services & 127) + 1}`
      const ports = app.ports.map((port) => ({ name: `p${port}`, port, targetPort: port, protocol: app.protocol }))
      const service = this.put('Service', namespace, name, {
        spec: { type: 'ClusterIP', clusterIP: app.address, selector: app.selector, ports, ...app.service },
      })
      this.posts.push(['/svc/spec', { svc_ip: app.address, service_spec: service, time_stamp: iso(this.now) }])
    }
    return this.revise(app, app.labels)
  }
  revise(app, labels) {
    Object.assign(app, { hash: this.word(10), labels: { ...app.selector, ...labels } })
    app.spec = {
      containers: [
        {
          name: 'main',
          image: 'example',
          ports: app.ports.map((containerPort) => ({ containerPort, protocol: app.protocol })),
          env: Object.entries(app.env).map(([name, value]) => ({ name, value })),
        },
      ],
    }
    const template = { metadata: { labels: app.labels }, spec: app.spec }
    const spec = {
      CronJob: { schedule: app.schedule ?? '0 2 * * *', jobTemplate: { spec: { template } } },
      Job: { template },
    }[app.kind] ?? { selector: { matchLabels: app.selector }, template }
    if (groupOf(app.kind) && app.kind !== 'Pod') this.put(app.kind, app.namespace, app.name, { spec })
    this.hasNewApps ||= !/^(Pod|Job)$/.test(app.kind)
    return app
  }
  removeApp(app) {
    for (const pod of app.pods) this.end(pod)
    this.apps = this.apps.filter((one) => one !== app)
    for (const kind of [app.kind, 'Service', 'EndpointSlice']) this.delete(kind, app.namespace, app.name)
    if (app.address) this.posts.push(['/api/v1/services/delete', { namespace: app.namespace, name: app.name }])
    this.hasNewApps ||= !/^(Pod|Job)$/.test(app.kind)
  }
  pod(app, node) {
    const { namespace, kind } = app
    const [ownerKind, owner] = {
      Deployment: ['ReplicaSet', `${app.name}-${app.hash}`],
      CronJob: ['Job', `${app.name}-${Math.floor(this.now / 60)}`],
    }[kind] ?? [kind, app.name]
    const name =
      kind === 'StatefulSet'
        ? `${owner}-${app.pods.length}`
        : /Set$|Job$/.test(ownerKind)
          ? `${owner}-${this.word(5)}`
          : owner
    const added =
      {
        ReplicaSet: { 'pod-template-hash': app.hash },
        Job: { 'job-name': owner, 'batch.kubernetes.io/job-name': owner },
      }[ownerKind] ??
      (/Set$/.test(kind) && { 'controller-revision-hash': app.hash })
    const labels = { ...app.labels, ...added }
    let address
    do address = `10.244.${node.cidr}.${2 + (node.next++ % 250)}`
    while ([...node.pods].some((one) => one.address === address))
    const status = {
      phase: 'Running',
      podIP: address,
      podIPs: [{ ip: address }],
      hostIP: node.address,
      startTime: iso(this.now),
      conditions: [{ type: 'Ready', status: 'True' }],
    }
    const ownerReferences =
      kind === 'Pod'
        ? []
        : [
            {
              apiVersion: groupOf(ownerKind) ?? 'example.com/v1',
              kind: ownerKind,
              name: owner,
              uid: owner,
              controller: true,
            },
          ]
    const { uid } = this.put(
      'Pod',
      namespace,
      name,
      { spec: { ...app.spec, nodeName: node.name }, status },
      { labels, ownerReferences },
    ).metadata
    const pod = { app, node, namespace, name, uid, address, labels, startedAt: this.now }
    node.pods.add(pod)
    node.changed.add(pod)
    app.pods = [...app.pods, pod]
    this.slice(app)
    return pod
  }
  end(pod) {
    pod.endedAt = this.now
    pod.app.pods = pod.app.pods.filter((one) => one !== pod)
    pod.node.pods.delete(pod)
    // An agent never learns of a pod that ended before it started.
    this.now < pod.node.agentAt ? pod.node.changed.delete(pod) : pod.node.changed.add(pod)
    this.delete('Pod', pod.namespace, pod.name)
    this.slice(pod.app)
  }
  slice({ namespace, name, pods, ports, protocol }) {
    const endpoints = pods.map((pod) => ({
      addresses: [pod.address],
      conditions: { ready: true },
      nodeName: pod.node.name,
      targetRef: { kind: 'Pod', namespace, name: pod.name },
    }))
    if (ports.length > 0)
      this.put(
        'EndpointSlice',
        namespace,
        name,
        { addressType: 'IPv4', endpoints, ports: ports.map((port) => ({ name: `p${port}`, port, protocol })) },
        { labels: { 'kubernetes.io/service-name': name } },
      )
  }
  /** `from` is a pod or an address. `to` can also be an app, which is called through its Service. Only running agents record. */
  call(
    from,
    to,
    port = (to.app ?? to).ports[0],
    { count = 3, bytes = 900 * count, dnsName, failure, backend = to.selector && this.pick(to.pods) } = {},
  ) {
    const server = backend || to
    const common = {
      protocol: port === 53 ? 'UDP' : 'TCP',
      port,
      decision: failure ? 'DROP' : 'ALLOW',
      failure,
      time: this.now * 1e6,
      starts: Array.from({ length: count }, (_, n) => n),
      packets: 9 * count,
      bytes,
    }
    const record = ({ node, namespace, name, uid, address, endedAt }, more) =>
      node &&
      !endedAt &&
      node.agentAt <= this.now &&
      node.flows.push({ pod: { namespace, name, uid, address }, ...common, ...more })
    record(from, {
      direction: 'EGRESS',
      peer: to.address ?? to,
      dnsName,
      ...(backend && { service: { address: to.address, port }, backend: { address: backend.address, port } }),
    })
    record(server, { direction: 'INGRESS', peer: from.address ?? from })
  }
  reportOf(node, pods, hasAllPods, flows) {
    return {
      clockOffset: 0,
      state: {
        version: '0.7.0',
        source: 'bpf',
        mode: 'disabled',
        pods: node.pods.size,
        interfaces: node.pods.size,
        queuedReports: 0,
        lost: node.lost,
        problems: [],
        startedAt: node.agentAt * 1e6,
      },
      report: {
        stream: `run-${node.agentAt}`,
        sequence: ++this.serial,
        through: this.now * 1e6,
        pendingAddresses: [],
        hasAllPods,
        flows,
        ...(hasAllPods && {
          node: {
            uid: node.uid,
            createdAt: node.createdAt * 1e6,
            addresses: [node.address, `10.244.${node.cidr}.1`],
            podCidrs: [`10.244.${node.cidr}.0/24`],
          },
        }),
        pods: pods.map(({ app, namespace, name, uid, address, labels, startedAt, endedAt }) => ({
          namespace,
          name,
          uid,
          labels,
          addresses: [address],
          hostNetwork: false,
          workload: app.kind === 'Pod' ? undefined : { kind: app.kind, name: app.name },
          startedAt: startedAt * 1e6,
          endedAt: endedAt && endedAt * 1e6,
        })),
      },
    }
  }
  /** One second passes, and every running agent reports. With `isFull`, they list all pods, and the broker runs its jobs. */
  async report(isFull = false) {
    this.now += 1
    await this.setClock(false)
    for (const [path, body] of this.posts.splice(0)) await this.request(path, body)
    if (this.hasNewApps)
      await this.request('/api/v1/workloads', {
        items: this.apps
          .filter(({ kind }) => /^Deployment|Set$|^CronJob/.test(kind))
          .map(({ namespace, kind, name, selector, labels, ports, protocol }) => ({
            namespace,
            kind,
            name,
            labels,
            isHostNetwork: false,
            ports: ports.map((port) => ({ port, protocol })),
            ...(kind !== 'CronJob' && { selector: { matchLabels: selector, matchExpressions: [] } }),
          })),
      })
    this.hasNewApps = false
    const running = this.nodes.filter(({ agentAt }) => agentAt <= this.now)
    for (const node of running) {
      const hasAll = isFull || node.reportedRun !== node.agentAt
      await this.request(
        `/api/v1/agents/${node.name}/reports`,
        this.reportOf(node, [...new Set([...node.changed, ...(hasAll ? node.pods : [])])], hasAll, []),
      )
      node.changed.clear()
      node.reportedRun = node.agentAt
    }
    for (const node of running)
      while (node.flows.length > 0)
        await this.request(
          `/api/v1/agents/${node.name}/reports`,
          this.reportOf(node, [], false, node.flows.splice(0, 5000)),
        )
    if (isFull) await this.setClock(true)
  }
  /** Waits until the broker has the present objects. */
  async settle() {
    const list = (items) =>
      items
        .filter(({ kind }) => /^(Pod|Node|Namespace|Deployment|CronJob|Service|NetworkPolicy)$/.test(kind))
        .map(({ kind, metadata }) => `${kind} ${metadata.namespace} ${metadata.name}`)
        .sort()
        .join()
    while (list((await this.request('/api/v1/objects')).items) !== list([...this.objects.values()])) await sleep(400)
    await this.report(true)
  }
  /** Runs `portolan policy review` in the temporary directory. */
  review(line, env) {
    const options = {
      cwd: this.folder,
      maxBuffer: 1e9,
      env: {
        ...process.env,
        KUBECONFIG: '/dev/null',
        PORTOLAN_BROKER: this.url,
        PORTOLAN_PROGRESS: '0',
        PORTOLAN_TOKEN: process.env.BROKER_TOKEN_ADMIN,
        ...env,
      },
    }
    return new Promise((resolve) =>
      execFile(
        'node',
        [process.env.PORTOLAN_JS, 'policy', 'review', ...line.split(' ')],
        options,
        (error, text, errors) =>
          resolve({ exit: error?.code ?? 0, text, errors, ...(text.startsWith('{') && JSON.parse(text)) }),
      ),
    )
  }
}
