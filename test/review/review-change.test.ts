/** `policy review --base` of rendered manifests. Throughout, the policies deny a recorded call from finance. */
import { readFileSync, rmSync } from 'node:fs'
import { beforeEach, describe, expect, test } from 'vitest'
import { workload } from '../support/review'
import {
  acceptAll,
  addRule,
  addTrial,
  commit,
  copyChange,
  fromFinance,
  judge,
  summary,
} from '../support/review-changes'
import { applied, change, newClient, path, read, review, run, write } from '../support/review-repositories'

copyChange()

const cut = 'denied desk/web → desk/db:5432'

/** Lets the client's flow to the database name a Service in place of the pod. */
function callThrough(name: string): void {
  const peer = { kind: 'service', namespace: 'desk', name, address: '10.96.0.20', port: 5432 }
  change('flows.jsonl', /"peer":\{"kind":"pod","namespace":"desk","name":"db-1".*/, `"peer":${JSON.stringify(peer)}}`)
}

test('no change is one line, and needs no record', async () => {
  change('r/head/db.yaml', /^/, '# A comment\n')
  rmSync(path('flows.jsonl'))
  expect(await summary()).toBe('### READY: The change affects no access.\n')
})

test('a new image is one line', async () => {
  change('r/head/web-app.yaml', 'image: i', 'image: j')
  expect(await summary()).toBe('### READY: The change affects no access.\n')
})

test('a new narrow rule passes, and shows the access that it adds', async () => {
  addRule(`{${fromFinance}, ports: [{port: 9187}]}`)
  const access = [{ change: 'added', src: 'finance/export[Deployment]', dst: 'desk/db[Deployment]', after: 'TCP 9187' }]
  expect(await judge()).toMatchObject({ status: 'ready', access, warnings: '' })
})

test('a deleted policy allows no need, although nothing prunes it', async () => {
  rmSync(path('r/head/db.yaml'))
  expect(await judge()).toMatchObject({
    status: 'not-ready',
    titles: [cut],
    access: [{ change: 'removed', lastUsed: expect.stringMatching(/^2026-12-20/), awaitsDeletion: true }],
    warnings: expect.stringContaining('nothing is known to prune'),
  })
})

test('a cut passes once it is decided, and shows the reason', async () => {
  change('r/head/db.yaml', '5432', '5433')
  await run('r/head', ...applied, '--deny', (await judge()).items[0].id, '--reason', 'moved')
  expect(await summary()).toMatch(
    /^### READY.*Will stop.*desk\/web → desk\/db:5432, blocked on purpose, although it was used on \d+ days \("moved"\)/s,
  )
})

test('new labels cut a need', async () => {
  change('r/head/web-app.yaml', /app: web/g, 'app: shop')
  expect(await judge()).toMatchObject({ status: 'not-ready', titles: [cut, 'denied edge/gateway → desk/web:8080'] })
})

test('new labels of a Namespace cut a need', async () => {
  change('r/head/web.yaml', 'kubernetes.io/metadata.name: edge', 'zone: public')
  write('r/head/edge.yaml', 'apiVersion: v1\nkind: Namespace\nmetadata: {name: edge, labels: {zone: public}}\n')
  change('cluster.yaml', /$/, `---\n${read('r/head/edge.yaml')}`)
  commit()
  change('r/head/edge.yaml', 'zone: public', '')
  expect((await judge()).titles).toEqual(['denied edge/gateway → desk/web:8080'])
})

test('a workload can be retired with its rules', async () => {
  for (const name of ['web-app', 'web', 'db']) rmSync(path(`r/head/${name}.yaml`))
  expect(await judge()).toMatchObject({ status: 'ready', titles: [] })
})

test('a denied declaration fails only the change that adds it', async () => {
  write('r/head/report.yaml', workload('finance/report', '{name: DB_URL, value: "postgres://db.desk:5432/x"}'))
  expect((await judge()).titles).toEqual(['denied finance/report → desk/db:5432'])
  commit()
  change('r/head/report.yaml', 'image: i', 'image: j')
  expect((await judge()).status).toBe('ready')
})

test.each([
  ['a rule for every port', () => addRule('{from: [{podSelector: {}}]}'), /every port/],
  ['a rule for everyone', () => addRule('{ports: [{port: 9187}]}'), /everyone/],
  ['a removed default deny', () => rmSync(path('r/head/default-deny.yaml')), /default deny for ingress of desk/],
  ['a trial of an enforced namespace', () => addTrial('-n', 'desk'), /trial of all of desk/],
  ['a new workload', () => write('r/head/new.yaml', workload('desk/wiki')), /Deployment desk\/wiki/],
])('%s needs a decision', async (_, edit, title) => {
  await edit()
  expect((await judge()).titles).toEqual([expect.stringMatching(title)])
  expect(await acceptAll()).toMatchObject({ status: 'ready', decisions: [{ verb: 'accept', reason: 'agreed' }] })
  expect((await judge()).status).toBe('ready')
})

test('a wide rule can be renamed and narrowed, but not widened', async () => {
  addRule('{ports: [{port: 80}, {port: 81}]}')
  commit()
  addRule('{ports: [{port: 80}]}')
  change('r/head/more.yaml', 'name: more', 'name: less')
  expect(await judge()).toMatchObject({ status: 'ready', warnings: expect.stringContaining('as the base has them') })
  addRule('{ports: [{port: 82}]}')
  expect((await judge()).status).toBe('not-ready')
})

test('a new workload passes on trial, which leads the summary', async () => {
  write('r/head/new.yaml', workload('desk/wiki'))
  await addTrial('desk/deployment/wiki', '--from', path('r/head/new.yaml'))
  expect(await summary()).toMatch(/^### READY: The change starts 1 trial.*\n\n\*\*New trial:\*\* desk\/\w+\/wiki/)
})

test('the label of a trial hides no rule', async () => {
  addRule('{}')
  change('r/head/more.yaml', 'name: more', 'name: more, labels: {portolan.dev/trial: x}')
  expect((await judge()).status).toBe('not-ready')
})

test('a rule must not admit a denied connection', async () => {
  await run('r/head', ...newClient, '--deny', (await review('r/head', ...newClient)).items[0].id)
  commit()
  addRule(`{${fromFinance}, ports: [{port: 5432}]}`)
  expect((await judge()).titles).toEqual(['open finance/export → desk/db:5432'])
})

test('without a record of the workload, access can be opened but not closed', async () => {
  write('flows.jsonl', read('flows.jsonl').split('\n')[0])
  write('new-client.jsonl', read('flows.jsonl'))
  addRule(`{${fromFinance}, ports: [{port: 9187}]}`)
  expect((await judge()).status).toBe('ready')
  rmSync(path('r/head/db.yaml'))
  expect(await judge()).toMatchObject({ status: 'unknown', titles: [expect.stringContaining('record cannot show')] })
})

test('a change cannot exclude its own files', async () => {
  addRule('{}')
  write('r/head/.portolan.yaml', 'exclude: [more.yaml]\n')
  expect((await judge()).status).toBe('not-ready')
})

test('a missing base is refused', async () => {
  rmSync(path('r/base'), { recursive: true })
  expect((await judge()).status).toContain('is not a directory')
})

test('a client that moves to an open namespace under its name needs its access there, or a decision', async () => {
  write('r/head/web-app.yaml', workload('finance/web'))
  expect((await judge()).titles).toEqual([expect.stringMatching(/^unseen .*finance\/web may replace .*desk\/web/)])
  addRule(`{${fromFinance}, ports: [{port: 5432}]}`)
  expect((await judge()).titles).toEqual([])
})

test('a further declaration of a denied connection fails, and a renamed one passes', async () => {
  const declare = (...names: string[]) =>
    write(
      'r/head/export.yaml',
      workload('finance/export', names.map((name) => `{name: ${name}, value: 'db.desk:5432'}`).join()),
    )
  declare('DB_ADDR')
  commit()
  declare('DB_ADDR', 'REPLICA_ADDR')
  expect((await judge()).titles).toEqual(['denied finance/export → desk/db:5432'])
  declare('DATABASE_ADDR')
  expect((await judge()).titles).toEqual([])
})

test('the repair of a broken base passes if it keeps every applied policy', async () => {
  change('r/base/db.yaml', 'ports:', 'ports: [')
  expect(await judge()).toMatchObject({ status: 'ready', warnings: expect.stringContaining('the base is incomplete') })
  expect(await review('r/head', '--base', path('r/base'))).toMatchObject({
    status: 'unknown',
    warnings: expect.stringContaining('--context or --from supplies'),
  })
  change('r/head/db.yaml', '5432', '5433')
  expect((await judge()).titles).toEqual([cut])
})

test('the repair of a broken base needs a decision for the applied policies that it lacks', async () => {
  change('r/base/db.yaml', 'ports:', 'ports: [')
  rmSync(path('r/head/web.yaml'))
  expect(await summary()).toContain('the files lack the applied NetworkPolicy desk/web')
  expect((await judge()).status).toBe('unknown')
  expect((await acceptAll()).status).toBe('ready')
  expect((await judge()).status).toBe('ready')
  rmSync(path('r/head/db.yaml'))
  expect((await judge()).status).toBe('unknown')
})

test('new settings are checked before they can stop later reviews', async () => {
  write('r/head/.portolan.yaml', 'paths: [missing]\n')
  expect((await judge()).status).toContain('paths has missing')
  write('r/head/.portolan.yaml', 'exclude: [drafts]\n')
  expect(await judge()).toMatchObject({
    status: 'ready',
    warnings: expect.stringContaining('the settings of the base'),
  })
})

test('a change must remove a listed directory from the settings too, and can repair a base that has not', async () => {
  const listing = (...paths: string[]) => `paths: [${["'*.yaml'", ...paths]}]\n`
  for (const side of ['base', 'head']) write(`r/${side}/.portolan.yaml`, listing('retired'))
  write('r/base/retired/notes.yaml', 'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: notes, namespace: shop}\n')
  expect((await judge()).status).toContain('paths has retired')
  write('r/head/.portolan.yaml', listing())
  expect((await judge()).status).toBe('ready')
  rmSync(path('r/base/retired'), { recursive: true })
  expect((await judge()).status).toBe('ready')
})

test('a removed workload is named', async () => {
  rmSync(path('r/head/web-app.yaml'))
  expect((await judge()).warnings).toMatch(/removes these workloads.*desk\/web/)
})

test('a changed file that is not a manifest is named', async () => {
  write('r/head/addons.yaml', 'redis: {version: 2.0.0}\n')
  expect(await summary()).toMatch(/READY: What was read.*addons/s)
})

describe('a Service with a named target port', () => {
  beforeEach(() => {
    const server = workload('desk/db').replace('image: i', 'image: i, ports: [{name: sql, containerPort: 5432}]')
    const service =
      'apiVersion: v1\nkind: Service\nmetadata: {name: db, namespace: desk}\nspec: {selector: {app: db}, ports: [{port: 5432, targetPort: sql}]}\n'
    const client = workload('desk/web', '{name: DB_URL, value: "postgres://db:5432/x"}')
    write('r/head/db-app.yaml', server)
    write('r/head/db-service.yaml', service)
    write('r/head/web-app.yaml', client)
    write('cluster.yaml', [server, service, client].join('\n---\n'))
    commit()
  })
  const lost = (how: string): string[] => [`denied port 5432 of Service desk/db ${how}`]

  test.each([
    ['its selector', 'db-service', 'app: db', 'app: database'],
    ['the number of replicas', 'db-app', /spec:\s*\{?/, '$&replicas: 0, '],
    ['the name of the port', 'db-app', 'name: sql', 'name: main'],
  ])('loses its pods if %s changes', async (_, file, from, to) => {
    change(`r/head/${file}.yaml`, from, to)
    expect((await judge()).titles).toEqual(expect.arrayContaining(lost('no longer leads to a pod')))
  })

  test('can be removed only together with a change to its client, or with a decision', async () => {
    for (const name of ['db-service', 'db-app', 'db']) rmSync(path(`r/head/${name}.yaml`))
    expect((await judge()).titles).toEqual(lost('is removed'))
    expect((await acceptAll()).status).toBe('ready')
    rmSync(path('r/head/portolan-decisions.txt'))
    write('r/head/web-app.yaml', workload('desk/web'))
    expect((await judge()).titles).toEqual([])
  })

  test('cannot be renamed while a client still names it, even one with a new image', async () => {
    change('r/head/db-service.yaml', 'name: db', 'name: database')
    change('r/head/web-app.yaml', 'image: i', 'image: j')
    expect((await judge()).titles).toEqual(lost('is removed'))
    change('r/head/web-app.yaml', '//db:', '//database:')
    expect((await judge()).titles).toEqual([])
  })

  test('is not known to be unused just because its recorded client has a new image', async () => {
    for (const file of ['r/head/web-app.yaml', 'r/base/web-app.yaml', 'cluster.yaml'])
      change(file, /\{name: DB_URL.*?\}/, '')
    change('r/head/db-service.yaml', 'name: db', 'name: database')
    expect((await judge()).titles).toEqual(lost('is removed'))
    change('r/head/web-app.yaml', 'image: i', 'image: j')
    expect((await judge()).titles).toEqual(['unseen port 5432 of Service desk/db is removed'])
    expect((await acceptAll()).status).toBe('ready')
  })

  test('is used until its client restarts with the new ConfigMap', async () => {
    const settings =
      '{apiVersion: v1, kind: ConfigMap, metadata: {name: web, namespace: desk}, data: {url: "postgres://db:5432/x"}}'
    for (const file of ['r/head/web-app.yaml', 'r/base/web-app.yaml', 'cluster.yaml']) {
      change(file, /value: ".*?"/, 'valueFrom: {configMapKeyRef: {name: web, key: url}}')
      change(file, /$/, `\n---\n${settings}\n`)
    }
    change('r/head/db-service.yaml', 'name: db', 'name: database')
    change('r/head/web-app.yaml', '//db:', '//database:')
    expect(await summary()).toMatch(/UNKNOWN.*until it restarts/s)
    change('r/head/web-app.yaml', 'image: i', 'image: j')
    expect((await judge()).titles).toEqual([])
  })

  test('can become an alias of a Service with the same pods and ports', async () => {
    change('r/head/db-service.yaml', 'name: db', 'name: database')
    write(
      'r/head/alias.yaml',
      'apiVersion: v1\nkind: Service\nmetadata: {name: db, namespace: desk}\nspec: {type: ExternalName, externalName: database.desk.svc.cluster.local}\n',
    )
    expect((await judge()).titles).toEqual([])
    change('r/head/db-service.yaml', 'targetPort: sql', 'targetPort: 5433')
    expect((await judge()).status).toBe('not-ready')
  })

  test('loses no port as an alias of an external name, unlike an alias of a missing Service', async () => {
    const aliasOf = (host: string): string =>
      `{apiVersion: v1, kind: Service, metadata: {name: db, namespace: desk}, spec: {type: ExternalName, externalName: ${host}}}\n`
    write('r/head/db-service.yaml', aliasOf('db.example.org'))
    expect((await judge()).titles).toEqual([])
    write('r/head/db-service.yaml', aliasOf('absent.desk.svc.cluster.local'))
    expect((await judge()).titles).toEqual(lost('is removed'))
  })

  test('needs only the entity of Cilium’s proxy for a new route that Cilium serves', async () => {
    const admit = (entity: string): void =>
      write(
        'r/head/proxy.yaml',
        `apiVersion: cilium.io/v2\nkind: CiliumNetworkPolicy\nmetadata: {name: proxy, namespace: desk}\nspec: {endpointSelector: {matchLabels: {app: db}}, ingress: [{fromEntities: [${entity}], toPorts: [{ports: [{port: "5432", protocol: TCP}]}]}]}\n`,
      )
    admit('world')
    change('applied.yaml', /$/, `---\n${read('r/head/proxy.yaml')}`)
    commit()
    write(
      'r/head/route.yaml',
      'apiVersion: networking.k8s.io/v1\nkind: Ingress\nmetadata: {name: db, namespace: desk}\nspec: {ingressClassName: cilium, defaultBackend: {service: {name: db, port: {number: 5432}}}}\n',
    )
    const { titles, items } = await judge()
    expect(titles).toEqual(['denied Cilium’s ingress proxy → desk/db:5432'])
    admit('ingress')
    expect((await judge()).titles).toEqual([])
    admit('world')
    const { out, code } = await run('r/head', ...applied, '--allow', items[0].id, '-o', 'json')
    expect(code, out).not.toBe(2)
    const { written } = JSON.parse(out)
    expect(written.map((file) => readFileSync(file, 'utf8')).join()).toMatch(/fromEntities:\W+ingress\b/)
    expect((await judge()).titles).toEqual([])
  })

  test('cannot change its port under an Ingress', async () => {
    write(
      'r/head/route.yaml',
      'apiVersion: networking.k8s.io/v1\nkind: Ingress\nmetadata: {name: db, namespace: desk}\nspec: {defaultBackend: {service: {name: db, port: {number: 5432}}}}\n',
    )
    commit()
    for (const file of ['db-service', 'web-app']) change(`r/head/${file}.yaml`, '5432', '5433')
    expect((await judge()).titles).toEqual(expect.arrayContaining(lost('is removed')))
    change('r/head/route.yaml', '5432', '5433')
    expect((await judge()).titles).toEqual([])
  })

  test('is not known to end with its server if the flows name only pods', async () => {
    for (const file of ['r/head/web-app.yaml', 'r/base/web-app.yaml', 'cluster.yaml'])
      change(file, /\{name: DB_URL.*?\}/, '')
    for (const name of ['db-service', 'db-app', 'db']) rmSync(path(`r/head/${name}.yaml`))
    expect((await judge()).titles).toEqual(['unseen port 5432 of Service desk/db is removed'])
    // The client's record can name a Service, so it has called this pod directly.
    const [direct] = /.*"peer":\{"kind":"pod","namespace":"desk","name":"db-1".*/.exec(read('flows.jsonl'))
    callThrough('replica')
    change('flows.jsonl', /$/, `${direct}\n`)
    change(
      'cluster.yaml',
      /$/,
      `\n---\n${['db-app', 'db-service'].map((name) => read(`r/base/${name}.yaml`).replace(/: db\b/g, ': replica')).join('\n---\n')}`,
    )
    expect((await judge()).titles).toEqual([])
  })

  test('cannot lead its clients from a removed server to one that denies them', async () => {
    for (const file of ['r/head/web-app.yaml', 'r/base/web-app.yaml', 'cluster.yaml'])
      change(file, /\{name: DB_URL.*?\}/, '')
    change('r/head/db-app.yaml', /: db\b/g, ': store')
    change('r/head/db-service.yaml', 'app: db', 'app: store')
    expect((await judge()).titles).toContain(cut)
  })

  test.each([
    ['another Service', 'db', false],
    ['that Service', 'preview', true],
    ['only the pod', undefined, true],
  ])('is switched to a closed server while the flows name %s', async (_, called, isCut) => {
    const preview = read('r/head/db-service.yaml').replace('name: db', 'name: preview')
    const store = read('r/head/db-app.yaml').replaceAll(/: db\b/g, ': store')
    write('r/head/preview.yaml', `${preview}---\n${store}`)
    change('cluster.yaml', /$/, `\n---\n${read('r/head/preview.yaml')}`)
    if (called !== undefined) callThrough(called)
    commit()
    change('r/head/preview.yaml', 'app: db', 'app: store')
    expect((await judge()).titles).toEqual(isCut ? [cut] : [])
  })

  test('can be removed or lose its pods if its client reached these pods only through another Service', async () => {
    for (const file of ['r/head/web-app.yaml', 'cluster.yaml']) change(file, /\{name: DB_URL.*?\}/, '')
    const store = ['db-service', 'db-app'].map((name) => read(`r/head/${name}.yaml`).replaceAll(/: db\b/g, ': store'))
    change('cluster.yaml', /$/, `\n---\n${store.join('')}`)
    commit()
    rmSync(path('r/head/db-service.yaml'))
    expect((await judge()).titles).toEqual(lost('is removed'))
    callThrough('store')
    expect((await judge()).titles).toEqual([])
    write('r/head/db-service.yaml', read('r/base/db-service.yaml'))
    change('r/head/db-app.yaml', 'spec: {', '$&replicas: 0, ')
    expect((await judge()).titles).toEqual([])
  })

  test('can get another container port only if the rule names the port too', async () => {
    change('r/head/db-app.yaml', '5432', '5433')
    expect((await judge()).status).toBe('not-ready')
    for (const file of ['r/head/db.yaml', 'r/base/db.yaml', 'applied.yaml']) change(file, '5432', 'sql')
    expect((await judge()).titles).toEqual([])
    change('r/head/db.yaml', 'sql', '5433')
    expect((await judge()).titles).toContain(cut)
  })
})
