/** Kubernetes tokens against a real API server, with the chart's RBAC rules. */
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { type ClusterClient, connectCluster } from '#sources/cluster/client'
import { buildProgram } from '../broker/broker-process'
import { flowPost, podPost, servicePost } from '../broker/messages'
import { openBroker, type TestBroker } from '../broker/running-broker'
import { launchChromium, visit } from '../browser/chromium'
import { button, link, textOf } from '../browser/steps'
import { chartPath } from './chart'
import type { Json } from './control-plane'
import { describeLab } from './describe-lab'
import { type Lab, startLab } from './lab'

const staticToken = 'a-static-admin-token'
const bearer = (token: string) => ({ Authorization: `Bearer ${token}` })
const time = '2026-09-10T11:00:00'
const hiddenFlow = { pod: 'hidden-db', namespace: 'hidden', ip: '10.66.0.1', peer: '10.66.0.2', time }
const ownFlow = { pod: 'web', namespace: 'default', ip: '10.1.0.1', peer: '203.0.113.1', time }

const state = {
  version: '1',
  source: 'bpf',
  mode: 'off',
  pods: 1,
  interfaces: 1,
  queuedReports: 0,
  lost: {},
  problems: [],
}

describeLab('broker access with Kubernetes tokens', () => {
  let lab: Lab
  let broker: TestBroker
  let authCluster: ClusterClient | undefined
  const send = (path: string, body: unknown) => broker.send(path, body, bearer(staticToken))
  const tokenOf = async (account: string, spec = {}): Promise<string> =>
    (await lab.api('POST', `/api/v1/namespaces/default/serviceaccounts/${account}/token`, { spec })).status.token
  const agentToken = () =>
    tokenOf('portolan-agent', {
      audiences: ['portolan'],
      boundObjectRef: { apiVersion: 'v1', kind: 'Pod', name: 'agent' },
    })

  beforeAll(async () => {
    buildProgram()
    lab = await startLab({ controllers: false })
    const values = '--set=broker.kubernetesAuth=true,broker.readCluster=false,broker.tls.existingSecret=tls'
    await lab.apply(await lab.hub.run(['helm', 'template', 'portolan', chartPath, values]))
    const apiVersion = 'rbac.authorization.k8s.io/v1'
    const bind = (kind: string, name: string, role: string) => ({
      apiVersion,
      kind,
      metadata: { name },
      roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: role },
      subjects: [{ kind: 'ServiceAccount', namespace: 'default', name }],
    })
    await lab.apply([
      ...['developer', 'viewer', 'operator', 'nobody'].map((name) => ({
        apiVersion: 'v1',
        kind: 'ServiceAccount',
        metadata: { name },
      })),
      {
        apiVersion,
        kind: 'ClusterRole',
        metadata: { name: 'pods' },
        rules: [{ apiGroups: [''], resources: ['pods'], verbs: ['list'] }],
      },
      bind('RoleBinding', 'developer', 'pods'),
      bind('ClusterRoleBinding', 'viewer', 'pods'),
      bind('ClusterRoleBinding', 'operator', 'portolan-broker-admin'),
      {
        apiVersion: 'v1',
        kind: 'Pod',
        metadata: { name: 'agent' },
        spec: { nodeName: 'node-a', serviceAccountName: 'portolan-agent', containers: [{ name: 'a', image: 'a' }] },
      },
    ])
    authCluster = await connectCluster({
      kubeconfig: lab.kubeconfigFor({ token: await tokenOf('portolan-broker') }),
      environment: {},
      say: () => {},
    })
    broker = await openBroker({
      authCluster,
      tokens: [{ source: 'test', value: staticToken, scopes: ['admin', 'ingest', 'read'] }],
    })
    const running = { start: '2026-09-01T00:00:00Z', seen: time }
    await send('/pod/spec', podPost({ ...running, name: 'web', namespace: 'default', ip: '10.1.0.1' }))
    await send('/svc/spec', servicePost({ name: 'web', namespace: 'default', ip: '10.96.0.9' }))
    await send('/api/v1/flows', [
      flowPost(ownFlow),
      flowPost({ pod: 'client', namespace: 'partner', type: 'EGRESS', peer: '10.1.0.1', time }),
    ])
    await broker.store.passes.foldEdges(0)
  })
  afterAll(async () => {
    await broker?.stop()
    authCluster?.close()
    await lab?.stop()
  })

  /** Calls every operation that needs a token, as JSON and as NDJSON, with parameters that name the hidden namespace. */
  async function walk(token: string) {
    const { paths } = await broker.read<{ paths: Record<string, Record<string, { security: unknown[] }>> }>(
      '/openapi.json',
    )
    const values: Record<string, string> = { namespace: 'hidden', name: 'hidden-db', ip: '10.66.0.1', node: 'node-b' }
    const operations = Object.entries(paths).flatMap(([path, methods]) =>
      Object.entries(methods).flatMap(([method, { security }]) => (security.length > 0 ? [{ path, method }] : [])),
    )
    const results: Record<string, string> = {}
    for (const { path, method } of operations) {
      for (const query of [
        '',
        '?namespace=hidden',
        '?namespace=default',
        '?namespace=default&namespace=hidden',
        '?mode=allowed',
      ]) {
        for (const type of ['json', 'x-ndjson']) {
          const url = `${broker.url}${path.replace(/\{(\w+)\}/g, (_, name) => values[name] ?? name)}${query}`
          const response = await fetch(url, { method, headers: { ...bearer(token), Accept: `application/${type}` } })
          const body = response.ok && path.endsWith('/stream') ? await response.body?.cancel() : await response.text()
          results[`${method} ${path}${query} ${type}`] = `${response.status} ${body}`.replace(/"now":\d+/, '')
        }
      }
    }
    return results
  }

  test('no route’s response to a user limited to one namespace changes with data in another namespace', async () => {
    const token = await tokenOf('developer')
    const before = await walk(token)
    await send(
      '/pod/spec',
      podPost({
        name: 'hidden-db',
        namespace: 'hidden',
        uid: 'db',
        ip: '10.66.0.1',
        node: 'node-b',
        start: '2026-09-01T00:00:00Z',
        seen: time,
      }),
    )
    await send('/svc/spec', servicePost({ name: 'hidden-db', namespace: 'hidden', ip: '10.66.0.2' }))
    await send('/api/v1/flows', [
      flowPost(hiddenFlow),
      flowPost({ ...hiddenFlow, port: '1', time: '2026-09-05T00:00:00' }),
    ])
    await broker.store.passes.foldEdges(0)
    // Expires the cached list of pods.
    broker.clock.set('2026-09-10T12:02:00')
    const after = await walk(await tokenOf('developer'))
    expect(after).toEqual(before)
    expect(
      Object.entries(after).filter(([call, result]) => !call.startsWith('get') && !result.startsWith('403')),
    ).toEqual([])
    for (const path of ['flows', 'edges', 'map', 'connections?namespace=default'])
      expect(after[`get /api/v1/${path} json`]).toMatch(/^200 .*partner/s)
    for (const path of ['flows', 'edges', 'map', 'targets', 'pods']) {
      expect(JSON.stringify(await broker.read(`/api/v1/${path}`, bearer(await tokenOf('viewer'))))).toContain(
        'hidden-db',
      )
    }
  })

  test('a user signs in to the web UI with a Kubernetes token, and sees the flows that RBAC allows', async () => {
    await send('/api/v1/flows', [flowPost(hiddenFlow)])
    const browser = await launchChromium()
    onTestFinished(() => browser.close())
    const signIn = async (token: string) => {
      const { page } = await visit(browser, `${broker.url}/flows?view=records`)
      await page.getByLabel('Token').fill(token)
      await button(page, 'Sign in').click()
      return page
    }
    await textOf((await signIn('mistyped')).getByRole('main')).toContain('rejected this token')
    await textOf((await signIn(await tokenOf('viewer'))).locator('.flow')).toContain('hidden-db')
    const page = await signIn(await tokenOf('developer'))
    await textOf(page.locator('.flow')).toContain('203.0.113.1')
    expect(await page.getByRole('main').innerText()).not.toContain('hidden')
    await link(page, /^Problems/).click()
    await textOf(page.getByRole('main')).toContain('This token reads only some namespaces')
  })

  test('the live stream filters both replayed and new flows', async () => {
    const response = await broker.get('/api/v1/flows/stream?since=-24h', bearer(await tokenOf('developer')))
    await send('/api/v1/flows', [flowPost(hiddenFlow)])
    await send('/api/v1/flows', [flowPost({ ...ownFlow, peer: '203.0.113.99' })])
    let text = ''
    for await (const chunk of response.body ?? []) {
      text += Buffer.from(chunk)
      if (text.includes('203.0.113.99')) break
    }
    expect(text).toMatch(/partner.*203\.0\.113\.99/s)
    expect(text).not.toContain('hidden')
  })

  test('an agent’s token can report only the pods of its own node', async () => {
    const token = await agentToken()
    expect(Object.entries(await walk(token)).filter(([, result]) => !result.startsWith('403'))).toEqual([])
    const now = broker.clock.now()
    const foreign = { namespace: 'hidden', name: 'hidden-db' }
    const flows = [{ ...foreign, uid: 'db' }, foreign, { namespace: 'default', name: 'web' }].map((pod) => ({
      pod: { ...pod, address: '10.1.0.1' },
      direction: 'EGRESS',
      protocol: 'TCP',
      decision: 'ALLOW',
      peer: '203.0.113.7',
      port: 77,
      time: now,
      starts: [0],
    }))
    const pods = [
      { ...foreign, uid: 'db', addresses: [], hostNetwork: false, labels: {}, startedAt: now, endedAt: now },
    ]
    const body = {
      clockOffset: 0,
      state,
      report: { stream: 's', sequence: 1, through: now, pendingAddresses: [], hasAllPods: false, pods, flows },
    }
    expect(await broker.send('/api/v1/agents/node-a/reports', body, bearer(token))).toMatchObject({ unverified: 2 })
    const { items } = await broker.read<{ items: Json[] }>('/api/v1/flows?port=77', bearer(staticToken))
    expect(new Set(items.map(({ pod }) => `${pod.namespace}/${pod.name}`))).toEqual(
      new Set(['default/web', '_unverified/hidden.hidden-db']),
    )
    expect(await broker.store.podByUid('db')).toMatchObject({ nodeName: 'node-b', isDead: false })
  })

  test('the map does not reveal the backends of a Service in a namespace that the user cannot read', async () => {
    const call = flowPost({ ...ownFlow, type: 'EGRESS', peer: '10.66.0.2', peerPort: '80' })
    await send('/api/v1/flows', [call])
    const mapFor = async (account: string) => broker.read('/api/v1/map?port=80', bearer(await tokenOf(account)))
    expect(await mapFor('viewer')).toMatchObject({ edges: [{ to: 'hidden/Pod/hidden-db' }] })
    expect(await mapFor('developer')).toMatchObject({ edges: [{ to: 'hidden/Service/hidden-db' }] })
  })

  test('an agent token that is not bound to a pod is rejected with the reason', async () => {
    const response = await broker.post('/api/v1/agents/node-a/reports', {}, bearer(await tokenOf('portolan-agent')))
    expect(await response.json()).toMatchObject({ status: 403, detail: expect.stringContaining('has no node name') })
  })

  const podsPath = '/api/v1/namespaces/default/pods'
  const ago = (seconds: number) => broker.clock.now() - seconds * 1e6
  let sequence = 1
  const reportBody = (more: object) => ({
    clockOffset: 0,
    state,
    report: {
      stream: 's',
      sequence: ++sequence,
      through: ago(0),
      pendingAddresses: [],
      hasAllPods: false,
      pods: [],
      flows: [],
      ...more,
    },
  })
  const fromA = async (more: object) =>
    broker.send('/api/v1/agents/node-a/reports', reportBody(more), bearer(await agentToken()))
  const fromB = (more: object) => send('/api/v1/agents/node-b/reports', reportBody(more))
  const remove = (name: string) => lab.api('DELETE', `${podsPath}/${name}?gracePeriodSeconds=0`)
  const ownerOf = async (address: string, age = 0) => {
    const found = await broker.store.holderAt(address, ago(age))
    return found.kind === 'resolved' ? found.holder.uid : undefined
  }
  async function runPod(name: string, nodeName: string, podIP: string, age: number) {
    const spec = { nodeName, serviceAccountName: 'nobody', containers: [{ name: 'a', image: 'a' }] }
    const { uid } = (await lab.api('POST', podsPath, { metadata: { name }, spec })).metadata
    await lab.api('PATCH', `${podsPath}/${name}/status`, { status: { phase: 'Running', podIP } })
    return { namespace: 'default', name, uid, addresses: [podIP], hostNetwork: false, labels: {}, startedAt: ago(age) }
  }
  const flowOf = (name: string, age: number) => ({
    pod: { namespace: 'default', name, address: '10.7.9.9' },
    direction: 'EGRESS',
    protocol: 'TCP',
    decision: 'ALLOW',
    peer: '203.0.113.7',
    port: 78,
    time: ago(age),
    starts: [0],
  })

  describe('a name or address that two nodes report', () => {
    test('another node’s agent cannot claim the name or IP of a pod that the API server lists', async () => {
      const real = await runPod('kept-0', 'node-b', '10.7.0.1', 60)
      const local = await runPod('local', 'node-a', '10.7.1.1', 5)
      await fromB({ pods: [real] })
      const { addresses } = real
      const invented = { ...real, name: 'invented', uid: 'invented', startedAt: ago(5) }
      for (const claim of [
        { pods: [{ ...local, name: real.name, uid: 'same-name' }] },
        { pods: [invented] },
        { pods: [{ ...invented, addresses: [] }] },
        { pods: [{ ...local, addresses }] },
        { pods: [local, { ...local, name: 'renamed', addresses }] },
        { node: { uid: 'node-a', createdAt: ago(5), addresses, podCidrs: [] } },
      ]) {
        expect(await fromA({ ...claim, flows: [flowOf(real.name, 1)] })).toMatchObject({ rejected: 1 })
        expect(await broker.store.podByUid(real.uid)).toMatchObject({ isDead: false })
        expect(await ownerOf('10.7.0.1')).toBe(real.uid)
      }
    })

    test('a node IP that another node’s agent claims keeps its owner until that Node is deleted', async () => {
      const { uid } = (await lab.api('POST', '/api/v1/nodes', { metadata: { name: 'node-b' } })).metadata
      const node = { uid, createdAt: ago(60), addresses: ['10.7.0.2'], podCidrs: [] }
      const claim = { node: { ...node, uid: 'node-a', createdAt: ago(5) } }
      await fromB({ node })
      await fromA(claim)
      expect(await ownerOf('10.7.0.2')).toBe(uid)
      await lab.api('DELETE', '/api/v1/nodes/node-b')
      await fromA(claim)
      expect(await ownerOf('10.7.0.2')).toBe('node-a')
    })

    test.each([
      ['a StatefulSet pod', 'db-0', 'db-0', '10.7.0.3', '10.7.1.3'],
      ['an IP', 'first', 'second', '10.7.0.4', '10.7.0.4'],
    ])('ownership follows %s that moves while the old agent is silent', async (_, oldName, name, oldIp, ip) => {
      const old = await runPod(oldName, 'node-b', oldIp, 60)
      await fromB({ pods: [old], through: ago(50) })
      await remove(oldName)
      const moved = await runPod(name, 'node-a', ip, 20)
      expect(await fromA({ pods: [moved], flows: [flowOf(name, 10)] })).toMatchObject({ rejected: 0 })
      expect(await broker.store.podByUid(old.uid)).toMatchObject({ isDead: true })
      expect([await ownerOf(oldIp, 40), await ownerOf(ip)]).toEqual([old.uid, moved.uid])
      await fromB({ pods: [{ ...old, endedAt: ago(30) }] })
      expect([await ownerOf(oldIp, 40), await ownerOf(ip)]).toEqual([old.uid, moved.uid])
    })

    test('an IP moves to a newer pod even if the API server still lists the old pod on a failed node', async () => {
      await fromB({ pods: [await runPod('stuck', 'node-b', '10.7.0.5', 60)] })
      const next = await runPod('next', 'node-a', '10.7.0.5', 20)
      await fromA({ pods: [next] })
      expect(await ownerOf('10.7.0.5')).toBe(next.uid)
    })

    test('the broker keeps a pod that was deleted before its report arrived, with its flows', async () => {
      const brief = await runPod('brief', 'node-a', '10.7.0.6', 60)
      await remove('brief')
      await expect
        .poll(() => fromA({ pods: [brief], flows: [flowOf('brief', 40)] }))
        .toEqual({ time: expect.any(Number), rejected: 0 })
      expect(await ownerOf('10.7.0.6', 40)).toBe(brief.uid)
    })

    test('the broker rejects a pod that never existed, and a flow with another pod’s UID', async () => {
      const [victim, own] = [
        await runPod('victim', 'node-b', '10.7.0.8', 60),
        await runPod('own', 'node-a', '10.7.1.8', 60),
      ]
      const flow = flowOf('victim', 1)
      const flows = ['made-up', own.uid].map((uid) => ({ ...flow, pod: { ...flow.pod, uid } }))
      const invented = { ...victim, uid: 'made-up', addresses: ['203.0.113.66'] }
      expect(await fromA({ pods: [own, invented], flows })).toMatchObject({ rejected: 1, unverified: 1 })
      expect(await ownerOf('203.0.113.66')).toBeUndefined()
    })
  })

  test('the flows of a pod that was deleted while no broker ran are stored, and add no rule to any policy', async () => {
    const gone = await runPod('gone', 'node-a', '10.7.1.9', 60)
    await remove('gone')
    const later = await openBroker({
      authCluster,
      tokens: [{ source: 'test', value: staticToken, scopes: ['admin', 'ingest', 'read'] }],
    })
    onTestFinished(() => later.stop())
    later.clock.set('2026-09-10T12:02:00')
    const vault = { ...gone, name: 'vault', uid: 'vault', addresses: ['10.7.0.9'], labels: { app: 'vault' } }
    const call = (peer: string, { name, uid }: typeof gone) => {
      const flow = flowOf(name, 30)
      return { ...flow, peer, pod: { ...flow.pod, uid } }
    }
    const report = (node: string, more: object, token: string) =>
      later.send(`/api/v1/agents/${node}/reports`, reportBody(more), bearer(token))
    await report('node-b', { pods: [vault], flows: [call('203.0.113.8', vault)] }, staticToken)
    expect(await report('node-a', { pods: [gone], flows: [call('10.7.0.9', gone)] }, await agentToken())).toMatchObject(
      { rejected: 0, unverified: 1 },
    )
    expect(await later.read('/api/v1/flows?namespace=_unverified', bearer(staticToken))).toMatchObject({
      items: [{ pod: { name: 'default.gone' }, peer: { name: 'vault' } }],
    })
    const draft = await later.read<Json>(
      '/api/v1/builder/draft?target=default/Pod/vault&kind=networkpolicy',
      bearer(staticToken),
    )
    expect(draft.yaml).toContain('203.0.113.8/32')
    expect(draft.yaml).not.toContain('ingress:')
  })

  test('RBAC decides a Kubernetes token’s scope, and static tokens still work while the API server is down', async () => {
    const status = async (path: string, token: string) => {
      const response = await broker.get(`/api/v1/${path}`, bearer(token))
      await response.arrayBuffer()
      return response.status
    }
    expect(await status('backup', await tokenOf('operator'))).toBe(200)
    expect(await status('backup', await tokenOf('viewer'))).toBe(403)
    expect(await status('flows', await tokenOf('nobody'))).toBe(403)
    expect(await status('flows', await tokenOf('viewer', { audiences: ['another-service'] }))).toBe(401)
    const unseen = await tokenOf('viewer')
    const [agent, pod] = [bearer(await agentToken()), await runPod('last', 'node-b', '10.7.0.7', 60)]
    const report = async (pods: object[]) =>
      (await broker.post('/api/v1/agents/node-a/reports', reportBody({ pods }), agent)).status
    await fromB({ pods: [pod] })
    await report([])
    await lab.stopApiServer()
    expect(await report([{ ...pod, uid: 'contested' }])).toBe(503)
    expect(await report([])).toBe(200)
    expect([await status('flows', unseen), await status('flows', staticToken)]).toEqual([503, 200])
  })
})
