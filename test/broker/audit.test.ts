import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import type { AuditPolicyList, AuditSummaryRecord } from '../../src/wire/audit-record'
import type { VerdictRecord } from '../../src/wire/verdict-record'
import { ciliumWeb, clusterWide, verdictsOf, webFromFrontend } from './audit-policies'
import { describeBroker } from './engines'
import { type FlowWords, flowPost, podPost, servicePost } from './messages'
import { openBroker, type TestBroker } from './running-broker'

const yaml = { 'Content-Type': 'application/yaml' }
const policiesPath = '/api/v1/audit/policies'

function ask(broker: TestBroker, method: 'PUT' | 'DELETE', path: string, body?: string | object): Promise<Response> {
  const isText = typeof body === 'string'
  return fetch(`${broker.url}${path}`, {
    method,
    ...(body !== undefined && {
      headers: isText ? yaml : { 'Content-Type': 'application/json' },
      body: isText ? body : JSON.stringify(body),
    }),
  })
}

async function put(broker: TestBroker, path: string, body: string | object): Promise<AuditPolicyList> {
  const response = await ask(broker, 'PUT', path, body)
  if (response.status !== 200) throw new RangeError(`${response.status} ${await response.text()}`)
  return (await response.json()) as AuditPolicyList
}

const summaryOf = (broker: TestBroker) => broker.read<AuditSummaryRecord>('/api/v1/audit/summary')

/** Advances the clock until every due flow has been audited. */
async function evaluator(broker: TestBroker, seconds = 15): Promise<AuditSummaryRecord> {
  const runs = async (): Promise<number> => {
    const text = await (await broker.get('/metrics')).text()
    return Number(/pass_runs_total\{pass="audit",outcome="done"\} (\d+)/.exec(text)?.[1] ?? 0)
  }
  const before = await runs()
  await broker.clock.advance(seconds)
  for (let tries = 0; (await runs()) === before; tries++) {
    if (tries === 1000) throw new RangeError(`no audit pass is done: ${broker.log()}`)
    await sleep(10)
  }
  return summaryOf(broker)
}

describeBroker({ now: '2026-09-10T12:00:00' }, (given) => {
  const start = '2026-09-10T08:00:00Z'
  const seen = '2026-09-10T11:59:00'
  const web: FlowWords = { pod: 'web-1', namespace: 'shop', ip: '10.1.0.1', port: '8080', peer: '', time: '' }

  async function postPods(broker: TestBroker): Promise<void> {
    const pods = [
      podPost({ name: 'web-1', ip: '10.1.0.1', start, seen, labels: { app: 'web' }, workload: 'Deployment/web' }),
      podPost({
        name: 'front-1',
        ip: '10.1.0.2',
        start,
        seen,
        labels: { app: 'frontend' },
        workload: 'Deployment/front',
      }),
      podPost({ name: 'other-1', ip: '10.1.0.3', start, seen, labels: { app: 'other' }, workload: 'Deployment/other' }),
    ]
    for (const pod of pods) await broker.send('/pod/spec', pod)
  }
  const post = (rows: readonly FlowWords[]): Promise<number> =>
    given().send<number>('/pod/traffic/batch', rows.map(flowPost))

  test('a flow is allowed or denied according to its stored peer', async () => {
    const broker = given()
    await postPods(broker)
    const { items, generation } = await put(broker, policiesPath, webFromFrontend)
    expect(generation).toBe(1)
    expect(items).toMatchObject([{ kind: 'NetworkPolicy', namespace: 'shop', name: 'web', semantics: 'k8s' }])
    const time = '2026-09-10T11:59:50'
    await post([
      { ...web, peer: '10.1.0.2', time },
      { ...web, peer: '10.1.0.3', time },
      { ...web, peer: '10.1.0.3', port: '9090', decision: 'DROP', time },
    ])
    const { sets, policies, waiting } = await evaluator(broker)
    expect(waiting).toBe(0)
    expect(sets).toMatchObject([
      { semantics: 'k8s', flows: { evaluated: 2, allowed: 1, wouldDeny: 1, unknown: 0, dropped: 1 } },
    ])
    expect(policies).toMatchObject([
      {
        name: 'web',
        generation: 1,
        flows: { evaluated: 2, allowed: 1, wouldDeny: 1 },
        offenders: [{ peer: 'shop/Deployment/other', flows: 1, lastSeen: '2026-09-10T11:59:50Z' }],
      },
    ])
    const verdicts = await broker.read<VerdictRecord[]>('/audit/verdicts?policy=web')
    expect(verdicts.map(verdictsOf).sort()).toEqual([
      'Allow Ingress shop/front-1 > shop/web-1 8080/TCP',
      'WouldDeny Ingress shop/other-1 > shop/web-1 8080/TCP no rule allows traffic from shop/Deployment/other on TCP 8080',
    ])
    expect(verdicts[0]).toMatchObject({ observed_at: '2026-09-10T11:59:50', policy_namespace: 'shop' })
    expect(await (await broker.get('/metrics')).text()).toMatch(/^broker_audit_enabled 1$/m)
  })

  test('a repeated flow is audited once, after a late pod report has resolved its peer', async () => {
    const broker = given()
    const before = (await summaryOf(broker)).sets[0]?.flows.evaluated
    await post([
      { ...web, peer: '10.1.0.2', time: '2026-09-10T11:59:55' },
      { ...web, peer: '10.1.0.7', time: '2026-09-10T12:00:05' },
    ])
    // 10.1.0.7 has no known owner, so the flow waits for late resolution.
    expect((await evaluator(broker)).sets[0]?.flows.evaluated).toBe(before)
    expect((await summaryOf(broker)).waiting).toBe(1)
    const late = { name: 'front-2', ip: '10.1.0.7', labels: { app: 'frontend' }, workload: 'Deployment/front' }
    await broker.send('/pod/spec', podPost({ ...late, start: '2026-09-10T12:00:00Z', seen: '2026-09-10T12:00:40' }))
    await evaluator(broker, 60)
    for (let tries = 0; tries < 50 && (await summaryOf(broker)).waiting > 0; tries++) await evaluator(broker)
    const { sets } = await summaryOf(broker)
    expect(sets[0]?.flows).toMatchObject({ evaluated: Number(before) + 1, allowed: 2, wouldDeny: 1 })
    const verdicts = (await broker.read<VerdictRecord[]>('/audit/verdicts?policy=web')).map(verdictsOf)
    expect(verdicts.filter((one) => one.includes('front-2'))).toEqual([
      'Allow Ingress shop/front-2 > shop/web-1 8080/TCP',
    ])
  })

  test('a flow whose peer stays unresolved is audited by its IP once the late resolution window ends', async () => {
    const broker = given()
    await post([{ ...web, peer: '203.0.113.9', time: new Date(broker.clock.now() / 1000).toISOString().slice(0, 19) }])
    expect((await evaluator(broker)).waiting).toBe(1)
    await evaluator(broker, 615)
    for (let tries = 0; tries < 50 && (await summaryOf(broker)).waiting > 0; tries++) await evaluator(broker)
    const verdicts = (await broker.read<VerdictRecord[]>('/audit/verdicts?policy=web&verdict=WouldDeny')).map(
      verdictsOf,
    )
    expect(verdicts[0]).toBe(
      'WouldDeny Ingress -/- > shop/web-1 8080/TCP no rule allows traffic from 203.0.113.9 on TCP 8080',
    )
  })

  test('a new cluster-scoped policy is audited against earlier flows, and its verdicts have an empty namespace', async () => {
    const broker = given()
    const before = await summaryOf(broker)
    await put(broker, `${policiesPath}/-/no-other`, clusterWide)
    const { policies, sets } = await evaluator(broker)
    // The new policy's audit must not count flows again for the older policy or for the policy set.
    expect(sets).toMatchObject([{ flows: before.sets[0]?.flows }])
    expect(policies.find(({ name }) => name === 'web')?.flows).toEqual(before.policies[0]?.flows)
    expect(policies.find(({ name }) => name === 'no-other')).toMatchObject({
      namespace: '',
      flows: { evaluated: 1, allowed: 0, wouldDeny: 1 },
    })
    const names = async (query: string): Promise<readonly string[]> =>
      (await broker.read<VerdictRecord[]>(`/audit/verdicts${query}`)).map((one) => one.policy_name)
    expect(await names('?namespace=')).toEqual(['no-other'])
    expect(new Set(await names('?verdict='))).toEqual(new Set(['no-other', 'web']))
    expect(new Set(await names('?namespace=shop'))).toEqual(new Set(['web']))
    expect((await broker.get('/audit/verdicts?verdict=Maybe')).status).toBe(400)
  })

  test('re-uploading a policy keeps its counters, changing it resets them, and omitting it deletes it', async () => {
    const broker = given()
    const before = (await summaryOf(broker)).policies.find(({ name }) => name === 'web')
    const same = await put(broker, `${policiesPath}/shop/web`, webFromFrontend)
    expect(same.generation).toBe(2)
    expect((await summaryOf(broker)).policies.find(({ name }) => name === 'web')).toEqual(before)
    const whole = await put(broker, policiesPath, webFromFrontend.replace('8080', '9090'))
    expect(whole.items.map(({ name, generation }) => [name, generation])).toEqual([['web', 3]])
    expect((await summaryOf(broker)).policies).toMatchObject([{ flows: { evaluated: 0 }, offenders: [] }])
    const { policies } = await evaluator(broker)
    expect(policies[0]?.flows.wouldDeny).toBe(policies[0]?.flows.evaluated)
    const one = await broker.read<{ manifest: object }>(`${policiesPath}/shop/web`)
    expect(one.manifest).toMatchObject({ kind: 'NetworkPolicy', metadata: { name: 'web' } })
    expect((await ask(broker, 'DELETE', `${policiesPath}/shop/web`)).status).toBe(200)
    expect((await ask(broker, 'DELETE', `${policiesPath}/shop/web`)).status).toBe(404)
    expect(await summaryOf(broker)).toMatchObject({ sets: [], policies: [], waiting: 0 })
    expect(await (await broker.get('/metrics')).text()).toMatch(/^broker_audit_enabled 0$/m)
  })

  test('a Cilium policy is audited with the given Cilium version, separately from Kubernetes policies', async () => {
    const broker = given()
    await put(broker, `${policiesPath}/shop/web`, webFromFrontend)
    const clash = await put(broker, `${policiesPath}/shop/web?semantics=cilium&cilium=1.17`, ciliumWeb)
    expect(clash.items.map(({ kind, semantics }) => `${kind} ${semantics}`)).toEqual([
      'CiliumNetworkPolicy cilium-1.17',
      'NetworkPolicy k8s',
    ])
    const { sets } = await evaluator(broker)
    expect(sets.map(({ semantics }) => semantics)).toEqual(['cilium-1.17', 'k8s'])
    expect((await broker.get(`${policiesPath}/shop/web`)).status).toBe(409)
    expect((await broker.get(`${policiesPath}/shop/web?kind=NetworkPolicy`)).status).toBe(200)
    expect(await (await ask(broker, 'DELETE', policiesPath)).json()).toEqual({ removed: 2 })
  })

  test('an invalid policy gives 422 with every reason, and nothing is stored', async () => {
    const broker = given()
    const wrong = webFromFrontend.replace('port: 8080', 'port: 99999')
    const refused = async (path: string, body: string | object) => {
      const response = await ask(broker, 'PUT', path, body)
      return {
        status: response.status,
        ...((await response.json()) as { errors: { field: string; message: string }[] }),
      }
    }
    const range = await refused(policiesPath, wrong)
    expect(range.status).toBe(422)
    expect(range.errors[0]?.field).toBe('NetworkPolicy shop/web spec.ingress[0].ports[0].port')
    expect((await refused(policiesPath, ciliumWeb)).errors[0]?.message).toMatch(/send it with semantics=cilium/)
    expect((await refused(policiesPath, { kind: 'Pod', apiVersion: 'v1', metadata: { name: 'a' } })).status).toBe(422)
    expect((await refused(`${policiesPath}/shop/another`, webFromFrontend)).errors[0]?.message).toMatch(
      /must contain one policy, named shop\/another; it contains NetworkPolicy shop\/web/,
    )
    expect((await refused(policiesPath, 'kind: [')).status).toBe(422)
    const twoSelectors =
      'apiVersion: networking.k8s.io/v1\nkind: NetworkPolicy\nmetadata: {name: a}\nspec: {podSelector: {}, podSelector: {matchLabels: {app: a}}}'
    expect((await refused(policiesPath, twoSelectors)).errors[0]?.message).toMatch(/podSelector appears twice/)
    expect((await refused(policiesPath, { kind: 'Pod', apiVersion: 'v1' })).errors[0]?.field).toBe('Pod kind')
    expect(await refused(policiesPath, `${webFromFrontend}---\n${webFromFrontend}`)).toMatchObject({
      status: 422,
      errors: [{ field: 'NetworkPolicy shop/web', message: 'appears twice, in lines 1 and 17; leave one of them out' }],
    })
    expect((await ask(broker, 'PUT', `${policiesPath}?semantics=antrea`, webFromFrontend)).status).toBe(400)
    expect((await broker.read<AuditPolicyList>(policiesPath)).items).toEqual([])
  })

  test('every common YAML media type is accepted, and other types get the list of accepted ones', async () => {
    const broker = given()
    const send = (type: string, body: string): Promise<Response> =>
      fetch(`${broker.url}${policiesPath}`, { method: 'PUT', headers: { 'Content-Type': type }, body })
    for (const type of [
      'application/yaml',
      'application/x-yaml',
      'text/yaml',
      'text/x-yaml',
      'text/plain; charset=utf-8',
    ]) {
      expect((await send(type, webFromFrontend)).status, type).toBe(200)
    }
    const form = await send('application/x-www-form-urlencoded', webFromFrontend)
    expect([form.status, await form.json()]).toMatchObject([
      415,
      {
        detail:
          'the body’s Content-Type is application/x-www-form-urlencoded; send JSON as application/json, or YAML as application/yaml, application/x-yaml, text/yaml, text/x-yaml or text/plain',
      },
    ])
  })

  test('an empty JSON or YAML list deletes every policy, and an empty body deletes none', async () => {
    const broker = given()
    const count = async (): Promise<number> => (await broker.read<AuditPolicyList>(policiesPath)).items.length
    const list = { apiVersion: 'v1', kind: 'List', items: [] }
    for (const empty of [[], '[]', list, 'apiVersion: v1\nkind: List\nitems: []\n']) {
      await put(broker, policiesPath, webFromFrontend)
      expect(await put(broker, policiesPath, empty), JSON.stringify(empty)).toMatchObject({ items: [] })
    }
    await put(broker, policiesPath, webFromFrontend)
    for (const nothing of ['', ' \n', '# nothing\n']) {
      const response = await ask(broker, 'PUT', policiesPath, nothing)
      expect([response.status, await response.json()], nothing).toMatchObject([
        422,
        { detail: 'body contains no objects; send manifests, or an empty list ([]) for no policies' },
      ])
    }
    const bare = await fetch(`${broker.url}${policiesPath}`, { method: 'PUT' })
    expect([bare.status, await bare.json()]).toMatchObject([
      422,
      { detail: expect.stringMatching(/^body contains no objects/) },
    ])
    const headers = { 'Content-Type': 'application/json' }
    const json = await fetch(`${broker.url}${policiesPath}`, { method: 'PUT', headers })
    expect([json.status, await json.json()]).toMatchObject([400, { detail: 'the body is empty; send JSON' }])
    expect(await count()).toBe(1)
    await ask(broker, 'DELETE', policiesPath)
  })

  test('recorded flows can be audited on demand with a filter, and Service flows are evaluated at the backend', async () => {
    const broker = given()
    const service = servicePost({ name: 'web', ip: '10.96.0.20', spec: { ports: [{ port: 80, targetPort: 8080 }] } })
    await broker.send('/svc/spec', { ...service, time_stamp: '2026-09-10T08:00:00' })
    const other = { ...web, pod: 'other-1', ip: '10.1.0.3', type: 'EGRESS' as const }
    await post([{ ...other, peer: '10.96.0.20', peerPort: '80', time: '2026-09-10T11:59:59' }])
    const run = async (query: string): Promise<Record<string, { flows: number }> & { groups: object[] }> => {
      const response = await broker.post(`/api/v1/audit${query}`, webFromFrontend, yaml)
      if (response.status !== 200) throw new RangeError(await response.text())
      return (await response.json()) as Record<string, { flows: number }> & { groups: object[] }
    }
    const all = await run('')
    expect([all.all?.flows, all.denied?.flows, all.dropped?.flows]).toEqual([6, 3, 1])
    const throughService = await run('?direction=egress')
    expect(throughService.groups).toMatchObject([
      {
        subject: 'shop/Deployment/web',
        direction: 'ingress',
        port: 8080,
        flows: 1,
        examples: [{ peer: 'shop/svc/web' }],
      },
    ])
    expect((await run('?from.workload=front')).denied?.flows).toBe(0)
    expect((await broker.post('/api/v1/audit?form.pod=x', webFromFrontend, yaml)).status).toBe(400)
    expect((await broker.post('/api/v1/audit', 'kind: Nonsense', yaml)).status).toBe(422)
    expect((await broker.post('/api/v1/audit', [], {})).status).toBe(422)
  })

  test('a Calico NetworkPolicy is accepted only with semantics=calico, and is then audited', async () => {
    const broker = given()
    const policy = {
      apiVersion: 'projectcalico.org/v3',
      kind: 'NetworkPolicy',
      metadata: { name: 'guard', namespace: 'shop' },
      spec: { selector: "app == 'web'", ingress: [{ action: 'Deny' }] },
    }
    expect(await (await ask(broker, 'PUT', policiesPath, policy)).text()).toContain('send it with semantics=calico')
    await put(broker, `${policiesPath}?semantics=calico`, policy)
    await postPods(broker)
    await post([{ ...web, port: '7070', peer: '10.1.0.2', time: '2026-09-10T11:59:50' }])
    await evaluator(broker)
    const verdicts = await broker.read<VerdictRecord[]>('/audit/verdicts?policy=guard')
    expect(JSON.stringify(verdicts)).toMatch(/a rule denies traffic from \S+ on TCP 7070/)
  })
})

test('an admin token can upload policies, and a read token can list and audit them', async () => {
  const token = (letter: string): string => letter.repeat(32)
  const broker = await openBroker({
    tokens: [
      { source: 'a', value: token('a'), scopes: ['admin', 'ingest', 'read'] },
      { source: 'i', value: token('i'), scopes: ['ingest', 'read'] },
    ],
  })
  const status = async (method: string, path: string, letter: string): Promise<number> => {
    const headers = { Authorization: `Bearer ${token(letter)}`, ...yaml }
    const body = method === 'GET' || method === 'DELETE' ? null : webFromFrontend
    return (await fetch(`${broker.url}${path}`, { method, headers, body })).status
  }
  for (const path of [policiesPath, `${policiesPath}/shop/web`]) {
    expect(await status('PUT', path, 'i'), path).toBe(403)
    expect(await status('PUT', path, 'a'), path).toBe(200)
    expect(await status('GET', path, 'i'), path).toBe(200)
    expect(await status('DELETE', path, 'i'), path).toBe(403)
  }
  expect(await status('POST', '/api/v1/audit', 'i')).toBe(200)
  expect(await status('GET', '/api/v1/audit/summary', 'i')).toBe(200)
  // Only the audit routes accept YAML.
  expect(await status('POST', '/pod/traffic/batch', 'i')).toBe(415)
  await broker.stop()
})
