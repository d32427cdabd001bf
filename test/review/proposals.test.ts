/** A user who takes every proposal gets rules that outlast a move of their servers, and few connections that wait. */

import { describe, expect, test } from 'vitest'
import { type Call, deployment } from '../support/cluster-sketch'
import { eks } from '../support/deny-cluster'
import { openRecording } from '../support/recorded-cases'
import { statedCluster } from '../support/stated-cluster'
import { expandLines } from '../support/stored-lines'

const proposalsOf = ({ questions }) =>
  questions.flatMap(({ choices }) => choices.find(({ isSuggested }) => isSuggested)?.args ?? [])
const itemAbout = ({ items }, text: string) => items.find(({ title }) => title.includes(text))
const suggestionOf = (item) => item.choices.find(({ isSuggested }) => isSuggested)
const risksOf = ({ risks }) => risks.map(({ kind }) => kind)

/** Three weeks in which the API server moves once, a pager has two addresses, and a worker calls its queue at each start. */
function openShop(editFlow = (flow) => flow) {
  const shop = openRecording('proposals/shop', 'shop')
  const flows = shop.read('flows.jsonl.gz').trim().split('\n')
  const edited = flows.flatMap((line) => editFlow(JSON.parse(line)) ?? [])
  shop.write('flows.jsonl', edited.map((flow) => JSON.stringify(flow)).join('\n'))
  return { ...shop, takeProposals: async () => shop.review(...proposalsOf(await shop.review())) }
}

describe('a private server that can move', () => {
  test('is proposed its network, which outlasts the next move', async () => {
    const shop = openShop()
    const { questions } = await shop.review()
    expect(questions.filter(({ topic }) => topic === 'moving-servers')).toMatchObject([{ items: { length: 3 } }])
    expect(await shop.takeProposals()).toMatchObject({ status: 'ready', waiting: { length: 1 } })
    expect(await shop.evaluate('10.8.3.99', 'shop/guard-0:9443')).toBe(0)
    expect(await shop.evaluate('shop/guard-0', '10.8.3.99:6443')).toBe(0)
    expect(await shop.evaluate('shop/web-0', '10.8.21.7:5432')).toBe(0)
    expect(await shop.evaluate('shop/web-0', '10.8.21.7:22')).toBe(1)
    expect(shop.policyText()).not.toMatch(/10\.8\.\d+\.\d+\/32/)
  })

  test('gets only its present address from --allow usual', async () => {
    const shop = openShop()
    await shop.review('--allow', 'usual')
    expect(await shop.evaluate('10.8.4.70', 'shop/guard-0:9443')).toBe(0)
    expect(await shop.evaluate('10.8.3.21', 'shop/guard-0:9443')).toBe(1)
    expect(shop.policyText()).not.toContain('/16')
  })

  const workloads = ['shop/web', 'billing/ledger']
  const calls: readonly Call[] = [
    ['shop/web', '10.20.1.15 orders.db.example.com', 5432],
    ['billing/ledger', '10.20.2.8 ledger.db.example.com', 5432],
  ]

  test('has no unused rule where its network is written as many blocks', async () => {
    const cluster = statedCluster({ workloads, calls, objects: eks() })
    const { codes } = await cluster.close(...proposalsOf(await cluster.review('--start', 'all')))
    expect(cluster.read('policies/shop/shop.web-deployment.networkpolicy.yaml')).toContain('10.20.128.0/17')
    expect(codes).not.toContain('rule-unused')
  })

  test('leaves out the other servers on its port, and the id of the choice undoes the rule', async () => {
    const cluster = statedCluster({ workloads, calls })
    const network = itemAbout(await cluster.review('--start', 'all'), 'orders').choices[1]
    expect(network.risks).toEqual([{ kind: 'leaves-out-servers', others: ['ledger.db.example.com'] }])
    await cluster.close(...network.args)
    expect(await cluster.evaluate('shop/deployment/web', '10.20.37.4:5432')).toBe(0)
    expect(await cluster.evaluate('shop/deployment/web', '10.20.2.8:5432')).toBe(1)
    expect((await cluster.review('--deny', network.id)).status).toBe('ready')
    expect(await cluster.evaluate('shop/deployment/web', '10.20.37.4:5432')).toBe(1)
  })
})

describe('a former address of the API server', () => {
  test('is the API server as a client too', async () => {
    const review = await openShop().review()
    expect(itemAbout(review, '10.8.3.21')).toBeUndefined()
    expect(itemAbout(review, 'the API server → shop/guard')).toMatchObject({ takenBy: 'usual' })
  })

  test('is another machine if it still calls long after the move', async () => {
    const isOfWebhook = ({ direction, pod }) => direction === 'INGRESS' && pod.port === 9443
    const shop = openShop((flow) =>
      isOfWebhook(flow) ? { ...flow, peer: { ...flow.peer, address: '10.8.3.21' } } : flow,
    )
    const { connections } = itemAbout(await shop.review(), 'shop/guard:9443')
    expect(connections.map(({ source }) => source)).toContain('10.8.3.21')
  })

  test('is a question without a wait if the record shows only that several workloads changed to the present one', async () => {
    const objects = `---
{apiVersion: v1, kind: Service, metadata: {namespace: default, name: kubernetes}, spec: {clusterIP: 10.96.0.1, ports: [{name: https, port: 443, targetPort: 6443}]}}
---
{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {namespace: default, name: kubernetes, labels: {kubernetes.io/service-name: kubernetes}}, addressType: IPv4, endpoints: [{addresses: [10.8.4.70]}], ports: [{name: https, port: 6443}]}`
    const moved = (client: string): readonly Call[] => [
      [client, '10.8.3.21', 6443, [1, 2, 3, 4]],
      [client, '10.8.4.70', 6443, [5, 6, 7, 8, 9]],
    ]
    const workloads = ['ops/scaler', 'ops/syncer']
    const both = statedCluster({ workloads, calls: workloads.flatMap(moved), objects })
    const review = await both.review('--start', 'all')
    expect(review.items.filter(({ takenBy, title }) => takenBy === 'usual' && title.includes('6443'))).toEqual([])
    expect((await both.review('--start', 'all', ...proposalsOf(review))).waiting).toEqual([])
    const one = statedCluster({ workloads, calls: moved('ops/scaler'), objects })
    expect(suggestionOf(itemAbout(await one.review('--start', 'all'), 'the API server')).verb).toBe('ask')
  })
})

describe('a wait', () => {
  test('for a name with several addresses has the internet, until its owner blocks it', async () => {
    const shop = openShop()
    const asking = suggestionOf(itemAbout(await shop.review(), 'pager'))
    expect(asking.effect).toMatchObject({ kind: 'ask-owner', widerRule: 'the internet on port 443' })
    expect(risksOf(asking)).toEqual(['data-can-leave', 'may-be-intruder'])
    await shop.takeProposals()
    expect(await shop.evaluate('shop/alerts-0', '198.51.100.77:443')).toBe(0)
    expect(await shop.review('--deny', asking.id)).toMatchObject({ status: 'ready', waiting: [] })
    expect(shop.policyText()).not.toContain('0.0.0.0/0')
  })

  const workloads = ['shop/web', 'shop/db']
  const usual: Call = ['shop/web', 'shop/db', 8080]

  test('for a public name with one address has only that', async () => {
    const cluster = statedCluster({
      workloads,
      calls: [usual, ['shop/web', '198.51.100.9 bank.example.com', 443, [8]]],
    })
    const asking = suggestionOf(itemAbout(await cluster.review('--start', 'all'), 'bank'))
    expect(asking.effect).toMatchObject({ kind: 'ask-owner', widerRule: null })
  })

  test('for a private name has its network, until its owner blocks it', async () => {
    const cluster = statedCluster({ workloads, calls: [usual, ['shop/web', '10.20.1.15 db.example.com', 5432, [8]]] })
    const asking = suggestionOf(itemAbout(await cluster.review('--start', 'all'), 'db.example.com'))
    await cluster.close(...asking.args)
    expect(await cluster.evaluate('shop/deployment/web', '10.20.37.4:5432')).toBe(0)
    expect(await cluster.review('--deny', asking.id)).toMatchObject({ status: 'ready', waiting: [] })
    expect(await cluster.evaluate('shop/deployment/web', '10.20.37.4:5432')).toBe(1)
  })

  test('is not proposed for a call that began with a scan', async () => {
    const cluster = statedCluster({ workloads, calls: [usual] })
    const [model] = cluster
      .read('flows.jsonl')
      .split('\n', 1)
      .map((line) => JSON.parse(line))
    const callOn = (day: number, address: string, port: number, decision = 'ALLOW') => {
      const time = `2026-11-0${day}T05:00:00Z`
      return JSON.stringify({
        ...model,
        firstSeen: time,
        lastSeen: time,
        decision,
        peer: { kind: null, address, port },
      })
    }
    const scan = Array.from({ length: 12 }, (_, at) => callOn(5, '10.30.0.9', 20 + at, 'DROP'))
    const calls = [...scan, callOn(6, '203.0.113.66', 4444), callOn(9, '198.51.100.22', 22)]
    cluster.write('flows.jsonl', cluster.read('flows.jsonl') + calls.join('\n'))
    const review = await cluster.review('--start', 'all')
    expect(suggestionOf(itemAbout(review, '203.0.113.66')).verb).toBe('deny')
    expect(suggestionOf(itemAbout(review, '198.51.100.22')).verb).toBe('ask')
  })
})

describe('a call that pods make at each start', () => {
  const isOfWorker = ({ pod, peer }) => [pod.name, peer.name].sort().join() === 'queue-0,worker-0'

  test('is proposed to be allowed, and is not usual', async () => {
    const shop = openShop()
    const { questions, ...review } = await shop.review()
    const item = itemAbout(review, 'shop/worker → shop/queue')
    expect(item).toMatchObject({ takenBy: expect.not.stringMatching(/^usual$/) })
    expect(item.evidence.join()).toContain('every pod that started during the record made this call at its start')
    expect(proposalsOf({ questions: questions.filter(({ topic }) => topic === 'each-start') })).toEqual([
      '--allow',
      item.id,
    ])
    await shop.review('--allow', 'usual')
    expect(await shop.evaluate('shop/worker-0', 'shop/queue-0:5672')).toBe(1)
  })

  test('is proposed to be blocked if it began with a scan', async () => {
    const shop = openShop()
    const flows = shop
      .read('flows.jsonl')
      .split('\n')
      .map((line) => JSON.parse(line))
    const [first] = flows
      .filter((flow) => isOfWorker(flow) && flow.direction === 'EGRESS')
      .sort((a, b) => a.firstSeen.localeCompare(b.firstSeen))
    const { backend: _, ...call } = first
    const scan = Array.from({ length: 60 }, (_, at) => ({
      ...call,
      hits: 1,
      decision: 'DROP',
      peer: { kind: null, address: `10.20.3.${at + 1}`, port: 22 },
    }))
    shop.write('flows.jsonl', [...flows, ...scan].map((flow) => JSON.stringify(flow)).join('\n'))
    expect(suggestionOf(itemAbout(await shop.review(), 'shop/worker → shop/queue')).verb).toBe('deny')
  })

  test('keeps its rule in use while no pod starts', async () => {
    // The second pod of the worker starts on December 12, and runs until the end.
    const shop = openShop((flow) => {
      if (flow.firstSeen < '2026-12-23') return flow
      return isOfWorker(flow) ? undefined : JSON.parse(JSON.stringify(flow).replaceAll(/worker-[23]/g, 'worker-1'))
    })
    const objects = shop.read('cluster.yaml').replace('uid: worker-3', 'uid: worker-1')
    shop.write('cluster.yaml', objects.replace('2026-12-26T05:59:50Z', '2026-12-12T05:59:50Z'))
    const { id } = itemAbout(await shop.review(), 'shop/worker → shop/queue')
    expect(itemAbout(await shop.review('--allow', id, '--allow', 'usual'), 'shop/worker → shop/queue')).toBeUndefined()
  })

  test('waits if a pod started without it', async () => {
    const shop = openShop((flow) => (isOfWorker(flow) && flow.firstSeen.startsWith('2026-12-12') ? undefined : flow))
    expect(suggestionOf(itemAbout(await shop.review(), 'shop/worker → shop/queue')).verb).toBe('ask')
  })

  test('waits if the record has only one start', async () => {
    const shop = openShop((flow) => (flow.firstSeen < '2026-12-24' && flow.pod.name === 'worker-0' ? undefined : flow))
    const review = await shop.review()
    expect(review.questions.map(({ topic }) => topic)).not.toContain('each-start')
  })

  test('waits if its server is outside the cluster', async () => {
    const peer = { kind: null, address: '203.0.113.5', port: 5672 }
    const shop = openShop((flow) => {
      if (!isOfWorker(flow)) return flow
      return flow.direction === 'EGRESS' ? { ...flow, peer } : undefined
    })
    expect(suggestionOf(itemAbout(await shop.review(), '203.0.113.5')).verb).toBe('ask')
  })
})

describe('an outside server', () => {
  const workloads = ['shop/web']
  const bucket = [1, 2, 3, 4, 5, 6, 7, 8, 9].map(
    (day): Call => ['shop/web', `52.${216 + (day % 2)}.${day * 9}.3 posters.example.com`, 443, [day]],
  )

  test('shows the number of its addresses, and when they changed', async () => {
    const cluster = statedCluster({
      workloads,
      calls: [...bucket, ['shop/web', '198.51.100.9 bank.example.com', 8443]],
    })
    const review = await cluster.review('--start', 'all')
    const addressesOf = (name: string) => itemAbout(review, name).facts.find(({ kind }) => kind === 'server-addresses')
    expect(addressesOf('bank')).toMatchObject({ count: 1, changedOn: null })
    expect(addressesOf('posters')).toMatchObject({ count: 9, changedOn: '2026-11-09' })
  })

  test.each([
    ['52.216.0.0/15', 'ready'],
    ['52.216.0.0/16', 'not-ready'],
  ])('whose addresses keep changing is settled by a range that has them all: %s', async (range, status) => {
    const cluster = statedCluster({ workloads, calls: bucket })
    expect((await cluster.close('--allow', `shop/web -> ${range}:443`)).status).toBe(status)
  })

  const inOneRange = (client: string, days = [1, 2, 3, 4, 5, 6, 7, 8, 9]) =>
    days.map((day): Call => [client, `52.95.169.${day * 9} posters.example.com`, 443, [day]])

  test.each([[['shop/web']], [['shop/web', 'shop/api', 'shop/mail']]])(
    'whose addresses change within one range is proposed the internet, and offered that range: %j',
    async (clients) => {
      const sketch = { workloads: clients, calls: clients.flatMap((client) => inOneRange(client)) }
      const [proposed, narrow] = [statedCluster(sketch), statedCluster(sketch)]
      const review = await proposed.review('--start', 'all')
      expect((await proposed.close(...proposalsOf(review))).status).toBe('ready')
      expect(await proposed.evaluate('shop/deployment/web', '3.5.216.40:443')).toBe(0)
      const [range] = itemAbout(review, 'posters').choices
      expect(risksOf(range)).toEqual(['may-leave-range'])
      expect((await narrow.close(...range.args)).status).toBe('ready')
      expect(await narrow.evaluate('shop/deployment/web', '3.5.216.40:443')).toBe(1)
    },
  )

  test.each(['--allow', '--ask'])('within one range loses the internet if it is blocked after %s', async (flag) => {
    const cluster = statedCluster({ workloads, calls: inOneRange('shop/web') })
    const { id } = itemAbout(await cluster.review('--start', 'all'), 'posters').choices[1]
    await cluster.close(flag, id)
    expect(await cluster.evaluate('shop/deployment/web', '3.5.216.40:443')).toBe(0)
    expect((await cluster.review('--deny', id)).status).toBe('ready')
    expect(await cluster.evaluate('shop/deployment/web', '3.5.216.40:443')).toBe(1)
  })

  test('within one range loses the internet by the id of its stored access', async () => {
    const cluster = statedCluster({ workloads, calls: inOneRange('shop/web') })
    await cluster.close(...proposalsOf(await cluster.review('--start', 'all')))
    const [, id] = /^allow (\w+) .* -> internet/m.exec(expandLines(cluster.read('policies/shop/portolan-access.txt')))
    expect(await cluster.review('--deny', id)).toMatchObject({ status: 'ready', items: [] })
    expect(await cluster.evaluate('shop/deployment/web', '3.5.216.40:443')).toBe(1)
  })

  function declaring(url: string) {
    const objects = deployment('shop/maps').replace('image: x', `image: x, env: [{name: API_URL, value: "${url}"}]`)
    return statedCluster({ workloads: ['shop/web', 'shop/db'], calls: [['shop/web', 'shop/db', 8080]], objects })
  }

  test('that is only declared gets the internet without the private ranges', async () => {
    const cluster = declaring('https://api.museum-maps.com/v1')
    const { id, choices } = itemAbout(await cluster.review('--start', 'all'), 'museum-maps')
    expect(risksOf(choices[0])).toContain('may-be-private')
    expect(risksOf(choices[1])).toContain('admits-every-address')
    const review = await cluster.close('--allow', id)
    expect(review.status).toBe('ready')
    expect(await cluster.evaluate('shop/deployment/maps', '198.51.100.9:443')).toBe(0)
    expect(await cluster.evaluate('shop/deployment/maps', '10.8.4.70:443')).toBe(1)
  })

  test('that is declared with a private name gets every address', async () => {
    const cluster = declaring('https://vault.corp.example.com')
    await cluster.close()
    expect(await cluster.evaluate('shop/deployment/maps', '10.8.4.70:443')).toBe(0)
  })

  test('is never in a reserved block from which the cluster takes its pods', async () => {
    const { review, evaluate } = openRecording('proposals/ranges', 'shop')
    await review('--allow', 'usual', '--allow', 'internet -> shop/web:8080', '--allow', 'shop/api -> internet:443')
    expect(await evaluate('shop/deploy/api', '198.51.100.9:443')).toBe(0)
    expect(await evaluate('shop/deploy/api', '240.10.1.5:443')).toBe(1)
    expect(await evaluate('240.10.1.5', 'shop/deploy/web:8080')).toBe(1)
  })
})

describe('pods that more can join', () => {
  test('are offered as a group across namespaces, although two namespaces have a group of their own', async () => {
    const users = openRecording('proposals/users', 'ml')
    const item = itemAbout(await users.review(), 'Group */lab-name=*')
    expect(suggestionOf(item).effect.groups).toHaveLength(2)
    expect(risksOf(suggestionOf(item))).toContain('other-namespaces-fail')
    expect(risksOf(item.choices.find(({ id, verb }) => id === item.id && verb === 'allow'))).toContain(
      'admits-any-namespace',
    )
    expect((await users.review('--allow', item.id, '--allow', 'usual')).status).toBe('ready')
    users.use({ objects: ['cluster.yaml', 'next.yaml'] })
    for (const lab of ['team-c/audio-0', 'team-d/fraud-0'])
      expect(await users.evaluate(lab, 'ml/deploy/registry:5000')).toBe(0)
  })

  test('keep the ids of the groups of single namespaces', async () => {
    const { review, read } = openRecording('proposals/users', 'ml')
    const { status } = await review('--allow', '3fc42771', '--allow', '00ef0844', '--allow', 'usual')
    expect([status, read('policies/portolan-access.txt').match(/^group team-/gm)?.length]).toEqual(['ready', 2])
  })

  test('get the warning about operators if a custom kind owns them', async () => {
    const { findings } = await openRecording('proposals/pools', 'search').review('--allow', 'usual')
    expect(findings.map(({ message }) => message).join()).toContain(
      'before you upgrade or reshape NodeSet search/logs-hot',
    )
  })
})

describe('the plain review', () => {
  const workloads = ['shop/hooks', 'shop/db']
  const usual: Call = ['shop/hooks', 'shop/db', 8080]

  test('prints the first rows of a huge question, with the count of all', async () => {
    const names = Array.from(
      { length: 120 },
      (_, at): Call => ['shop/hooks', `40.1.${at}.20 c${at}.example`, 1000 + at * 70, [4 + (at % 6)]],
    )
    const { out } = await statedCluster({ workloads, calls: [usual, ...names] }).print('--start', 'all')
    expect(out).toContain('shop/hooks made 120 calls that nothing explains')
    expect(out).toContain('and 117 more rows, which -o wide lists')
  })

  test('only counts the optional items while it fails', async () => {
    const calls: readonly Call[] = [usual, ['shop/hooks', '10.20.1.15 db.example.com', 5432]]
    const cluster = statedCluster({ workloads, calls })
    await cluster.close()
    expect((await cluster.print()).out).toMatch(/^Rules that may break later/m)
    cluster.record({ workloads, calls: [...calls, ['shop/db', 'shop/hooks', 8080, [9]]] })
    expect((await cluster.print()).out).toMatch(/^Optional +Rules that may break later: 1$/m)
  })
})
