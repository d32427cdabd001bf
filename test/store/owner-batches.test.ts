import { expect, test } from 'vitest'
import type { Engine } from '#broker/store/engines/engine'
import type { PodUpsert, ServiceUpsert } from '#flows/stored-owner'
import { describeStores } from './describe-stores'
import { day, noon, second } from './fixtures'

/** Every row that a report writes, with the value in the place of each ID. */
async function dumpOwners(engine: Engine) {
  const labels = (id: string) => `(select labels from label_sets where labels_id = (to_jsonb(t) ->> '${id}')::int4)`
  const end = `(select end_hash from edge_ends where end_id = (to_jsonb(t) ->> 'end_id')::int4)`
  const row = `to_jsonb(t) - '{pod_id,service_id,change_id,labels_id,selector_id,end_id}'::text[]`
  const tables = [
    'pods',
    'pod_addresses',
    'node_addresses',
    'services',
    'service_addresses',
    'node_ports',
    'owner_changes',
  ]
  const dump: Record<string, string[]> = {}
  for (const table of tables) {
    const { rows } = await engine.query<{ line: string }>({
      text: `select jsonb_build_array(${row}, ${labels('labels_id')}, ${labels('selector_id')}, ${end})::text as line from ${table} t`,
    })
    dump[table] = rows.map(({ line }) => line).sort()
  }
  await engine.query({ text: `truncate ${tables.join()} cascade` })
  return dump
}

const pod = (name: string, address: string, more: Partial<PodUpsert> = {}): PodUpsert => ({
  namespace: 'shop',
  name,
  addresses: [address],
  ...more,
})

const service = (name: string, address: string, more: Partial<ServiceUpsert> = {}): ServiceUpsert => ({
  namespace: 'shop',
  name,
  addresses: [{ address, kind: 'cluster' }],
  isComplete: true,
  ...more,
})

describeStores('a batch stores the same rows as its reports one by one', (opened) => {
  test('pods', async () => {
    const { store, engine } = opened()
    const earlier = [
      pod('db-0', '10.0.1.1', { uid: 'old', startedAt: noon - day }),
      pod('was', '10.0.1.9', { uid: 'renamed' }),
    ]
    const posts = [
      pod('plain', '10.0.2.1'),
      pod('whole', '', {
        uid: 'whole',
        addresses: ['10.0.2.2', 'FD00::2'],
        hostAddresses: ['192.0.2.1'],
        nodeName: 'node-a',
        startedAt: noon - second + 1,
        seenAt: noon - 7,
        labels: { app: 'a "b"\u0000', 'pod-template-hash': 'x' },
        selectorLabels: { app: 'a' },
        workload: { kind: 'Deployment', name: 'whole' },
        identity: 'whole',
        record: { spec: { hostNetwork: false } },
      }),
      pod('on-host', '192.0.2.1', { isHostNetwork: true, labels: {}, workload: null, record: null }),
      pod('pending', ''),
      pod('', '10.0.2.3'),
      pod('finished', '10.0.2.4', { finishedAt: noon - second }),
      pod('db-0', '10.0.1.2', { uid: 'new', startedAt: noon }),
      pod('is', '10.0.1.9', { uid: 'renamed' }),
      pod('twice', '10.0.2.5', { uid: 'second', startedAt: noon }),
      pod('twice', '10.0.2.6', { uid: 'first', startedAt: noon - day }),
      ...Array.from({ length: 70 }, (_, at) => pod(`web-${at}`, `10.0.3.${at}`, { labels: { app: 'web' } })),
    ]
    for (const post of earlier) await store.putPod(post, noon - second)
    for (const post of posts) await store.putPod(post, noon)
    const oneByOne = await dumpOwners(engine)
    await store.putPods(earlier, noon - second)
    await store.putPods(posts, noon)
    expect(await dumpOwners(engine)).toEqual(oneByOne)
  })

  test('Services', async () => {
    const { store, engine } = opened()
    const earlier = [service('db', '10.96.0.1', { uid: 'old' }), service('gone', '10.96.0.2')]
    const posts = [
      service('plain', '10.96.1.1'),
      service('whole', '', {
        uid: 'whole',
        addresses: [
          { address: 'FD00::1', kind: 'cluster' },
          { address: '203.0.113.1', kind: 'load-balancer' },
        ],
        labels: { team: 'shop' },
        selector: { app: 'whole' },
        createdAt: noon - second,
        seenAt: noon - 7,
        record: { spec: { ports: [{ port: 80 }] } },
      }),
      service('headless', 'None'),
      service('exposed', '10.96.1.2', { nodePorts: [{ protocol: 'TCP', port: 30080 }] }),
      service('db', '10.96.1.3', { uid: 'new' }),
      service('heir', '10.96.0.2', { createdAt: noon }),
      service('first', '10.96.1.4'),
      service('second', '10.96.1.4'),
    ]
    for (const post of earlier) await store.putService(post, noon - day)
    for (const post of posts) await store.putService(post, noon)
    const oneByOne = await dumpOwners(engine)
    await store.putServices(earlier, noon - day)
    await store.putServices(posts, noon)
    expect(await dumpOwners(engine)).toEqual(oneByOne)
  })
})
