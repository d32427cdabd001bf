/** `policy remove` and `policy compile --rename` judge a line by what it selects. An imported line need not name a workload. */

import { describe, expect, test } from 'vitest'
import { app, defaultDeny, deployment, egressOf, ingressOf, policy, repositoryWith } from '../support/handwritten-mill'
import { allows, parsePolicies } from '../support/plain-network-policy'

type Repository = ReturnType<typeof repositoryWith>

const served = { container: 'ports: [{name: sql, containerPort: 5432}, {name: stats, containerPort: 9187}]' }
const namespace = (name: string, team = name): string =>
  `apiVersion: v1\nkind: Namespace\nmetadata: {name: ${name}, labels: {team: ${team}}}\n`
const ofTeam = (team: string, name: string): string =>
  `{namespaceSelector: {matchLabels: {team: ${team}}}, podSelector: {matchLabels: {app: ${name}}}}`
const machines = '{matchExpressions: [{key: app, operator: In, values: [grinder, sifter]}]}'

/** `hopper` calls `grinder` and `sifter`, and those call `silo`. No connection has both names at both ends. */
async function importedMill(more: Readonly<Record<string, string>> = {}): Promise<Repository> {
  const toMachines = `{to: [${app('grinder')}, ${app('sifter')}], ports: [{port: 5432}]}`
  const fromHopper = `{from: [${app('hopper')}], ports: [{port: sql}, {port: stats}]}`
  const toSilo = `{to: [${ofTeam('store', 'silo')}], ports: [{port: 5432}]}`
  const fromMachines = `{from: [${ofTeam('mill', 'grinder')}, ${ofTeam('mill', 'sifter')}], ports: [{port: 5432}]}`
  const mill = repositoryWith({
    'apps/namespaces.yaml': [namespace('mill'), namespace('store')].join('---\n'),
    ...Object.fromEntries(
      ['mill/hopper', 'mill/grinder', 'mill/sifter', 'store/silo'].map((id) => [
        `apps/${id}.yaml`,
        deployment(id, served),
      ]),
    ),
    'policies/mill/all.yaml': [
      defaultDeny,
      policy('mill/hopper', egressOf('hopper', toMachines)),
      policy(
        'mill/machines',
        `{podSelector: ${machines}, policyTypes: [Ingress, Egress], ingress: [${fromHopper}], egress: [${toSilo}]}`,
      ),
    ].join('---\n'),
    'policies/store/all.yaml': [
      defaultDeny.replace('namespace: mill', 'namespace: store'),
      policy('store/silo', ingressOf('silo', fromMachines)),
    ].join('---\n'),
    ...more,
  })
  expect(await mill.prepare('policy', 'import', '.')).toMatchObject({ code: 0 })
  mill.merge()
  return mill
}

const present = ['mill/hopper', 'mill/grinder', 'mill/sifter', 'store/silo']
const calls = [
  'mill/hopper mill/grinder',
  'mill/hopper mill/sifter',
  'mill/grinder store/silo',
  'mill/sifter store/silo',
]

/** Lists the calls that work on the port 5432, which each pod names `sql`. */
function workingCalls(mill: Repository, ids: readonly string[] = present): readonly string[] {
  const texts = Object.entries(mill.tree()).flatMap(([path, text]) =>
    text.includes('NetworkPolicy') && path.endsWith('.yaml') ? text.replaceAll(/port: sql\b/g, 'port: 5432') : [],
  )
  const policies = parsePolicies(texts)
  const podOf = (id: string) => {
    const [own, name] = id.split('/')
    return {
      namespace: own,
      kind: 'Deployment',
      name,
      labels: { app: name },
      port: 5432,
      namespaceLabels: { team: own },
    }
  }
  return ids.flatMap((client) =>
    ids.flatMap((server) => (allows(policies, podOf(client), podOf(server), 5432) ? `${client} ${server}` : [])),
  )
}

const linesOf = (mill: Repository): readonly string[] =>
  Object.keys(mill.tree()).flatMap((path) => (path.endsWith('portolan-access.txt') ? mill.lines(path) : []))

const checkChange = (mill: Repository) => mill.run('policy', 'review', '.', '-A', '--base', '../base')

describe('policy compile --rename', () => {
  test.each([
    ['store/silo', 'store/bin'],
    ['mill/grinder', 'mill/crusher'],
    ['mill/grinder', 'store/grinder'],
    ['store/silo', 'mill/silo'],
  ])('gives the calls of %s to %s, and no others', async (former, next) => {
    const mill = await importedMill()
    mill.write(`apps/${former}.yaml`, deployment(next, served))
    const renamed = calls.map((call) => call.replace(former, next))
    const ids = [...present, next]
    expect(await mill.run('policy', 'compile', '.', '--rename', `${former}=${next}`)).toMatchObject({ code: 0 })
    expect(new Set(workingCalls(mill, ids))).toEqual(new Set([...calls, ...renamed]))
    expect(await checkChange(mill)).toMatchObject({ code: 0 })
    expect(await mill.run('policy', 'remove', '--workload', former, '.')).toMatchObject({ code: 0 })
    expect(new Set(workingCalls(mill, ids))).toEqual(new Set(renamed))
  })

  test('is unknown while no input shows whether the old pods had the labels of a line', async () => {
    const old = deployment('mill/hopper', { labels: 'app: hopper, tier: front' })
    const toOutside = '{to: [{ipBlock: {cidr: 198.51.100.0/24}}], ports: [{port: 443}]}'
    const mill = await importedMill({
      '../old.yaml': old,
      'apps/mill/hopper.yaml': old,
      'apps/mill/chute.yaml': deployment('mill/chute', { labels: 'app: chute, tier: front' }),
      'policies/mill/front.yaml': policy(
        'mill/front',
        egressOf('hopper', toOutside).replace('app: hopper', 'tier: front'),
      ),
    })
    mill.write('apps/mill/hopper.yaml', deployment('mill/funnel'))
    const rename = (...flags: string[]) =>
      mill.run('policy', 'compile', '.', '--rename', 'mill/hopper=mill/funnel', ...flags)
    expect(await rename()).toMatchObject({ code: 3, out: expect.stringContaining('mill/tier=front') })
    expect(await rename('--from', './apps', '--from', '../old.yaml')).toMatchObject({ code: 0 })
    expect(linesOf(mill)).toContain('allow mill/funnel -> 198.51.100.0/24:443 | by=adopted')
  })
})

describe('policy remove --workload', () => {
  test.each(['mill/grinder', 'store/silo'])('leaves no selector of %s, and every other call', async (id) => {
    const mill = await importedMill()
    mill.remove(`apps/${id}.yaml`)
    expect(await mill.run('policy', 'remove', '--workload', id, '.')).toMatchObject({ code: 0 })
    // The marker has the names of the old policies.
    const { 'portolan-cluster.txt': _, ...files } = mill.tree()
    expect(JSON.stringify(files)).not.toContain(id.split('/')[1])
    expect(workingCalls(mill)).toEqual(calls.filter((call) => !call.includes(id)))
    expect(await checkChange(mill)).toMatchObject({ code: 0 })
  })

  test('keeps a line that still serves a workload of another namespace', async () => {
    const mill = await importedMill({
      'apps/yard.yaml': `${namespace('yard', 'store')}---\n${deployment('yard/silo')}`,
    })
    mill.remove('apps/store/silo.yaml')
    expect(await mill.run('policy', 'remove', '--workload', 'store/silo', '.')).toMatchObject({ code: 0 })
    expect(linesOf(mill).join()).toContain('{team=store}/app=silo')
    expect(await checkChange(mill)).toMatchObject({ code: 0 })
  })

  test('keeps a line that has the labels of a namespace that the input lacks, and prints its command', async () => {
    const mill = await importedMill({ 'apps/namespaces.yaml': namespace('mill') })
    mill.remove('apps/store/silo.yaml')
    const { code, out } = await mill.run('policy', 'remove', '--workload', 'store/silo', '.')
    expect([code, out.split(/ {2,}/)[0]]).toEqual([1, 'NOT READY'])
    expect(linesOf(mill).join()).toContain('{team=store}/app=silo')
    const [, printed] = /^ +portolan (policy remove .*)/m.exec(out)
    expect(await mill.run(...printed.replaceAll("'", '').split(' '))).toMatchObject({ code: 0 })
    expect(linesOf(mill).join()).not.toContain('silo')
  })
})

describe('policy remove', () => {
  test.each([
    ['mill/grinder', 'store/silo:5432'],
    ['mill/grinder', 'store/silo'],
    ['{team=mill}/app=grinder', 'store/silo:5432'],
    ['mill/grinder', '{team=store}/app=silo:5432'],
  ])('%s %s takes both halves, and no other call', async (client, server) => {
    const mill = await importedMill()
    expect(await mill.run('policy', 'remove', client, server, '.')).toMatchObject({ code: 0 })
    expect(linesOf(mill).filter((line) => /grinder.*->.*silo/.test(line))).toEqual([])
    expect(workingCalls(mill)).toEqual(calls.filter((call) => call !== 'mill/grinder store/silo'))
  })

  test.each(['5432', 'sql'])(
    'takes the port %s by its name and by its number, and keeps the other port',
    async (port) => {
      const mill = await importedMill()
      expect(await mill.run('policy', 'remove', 'mill/hopper', `mill/grinder:${port}`, '.')).toMatchObject({ code: 0 })
      expect(linesOf(mill).filter((line) => /hopper ->.*grinder/.test(line))).toEqual([
        expect.stringMatching(/:stats \|/),
      ])
      expect(workingCalls(mill)).toEqual(calls.slice(1))
    },
  )

  test('keeps a named port whose number no input shows, and names its line', async () => {
    const mill = await importedMill()
    mill.remove('apps/mill/grinder.yaml')
    const result = await mill.run('policy', 'remove', 'mill/hopper', 'mill/grinder:5432', '.')
    expect(result).toMatchObject({ code: 1, out: expect.stringContaining('mill/app=grinder:sql,stats') })
  })

  test('changes nothing for a form that no line has, and reports a wider line', async () => {
    const mill = await importedMill()
    const tree = mill.tree()
    const removing = (client: string, server: string) => mill.run('policy', 'remove', client, server, '.')
    expect(await removing('mill/hopper', 'store/silo:sql')).toMatchObject({
      code: 0,
      out: expect.stringMatching(/^UNCHANGED/),
    })
    expect(await removing('{team=mill}/app=grinder,tier=back', 'store/silo:5432')).toMatchObject({ code: 1 })
    expect(await removing('{team=mill/app', 'store/silo:5432')).toMatchObject({ code: 2 })
    expect(mill.tree()).toEqual(tree)
  })

  test('takes a line that has the labels of a workload, also without manifests', async () => {
    const mill = await importedMill()
    mill.remove('apps')
    expect(await mill.run('policy', 'remove', 'mill/hopper', 'mill/grinder', '.')).toMatchObject({ code: 0 })
    expect(linesOf(mill).filter((line) => /hopper ->.*grinder/.test(line))).toEqual([])
    expect(workingCalls(mill)).toEqual(calls.slice(1))
  })

  test.each([[[]], [['apps']]])(
    'names a handwritten rule, and no denial, in a repository that lacks %j',
    async (lacking) => {
      const mill = await importedMill()
      for (const path of lacking) mill.remove(path)
      const everything = '{podSelector: {}, policyTypes: [Ingress, Egress], ingress: [{}], egress: [{}]}'
      mill.write('policies/mill/debug.yaml', policy('mill/debug', everything))
      const { code, out } = await mill.run('policy', 'remove', 'mill/hopper', 'mill/grinder', '.')
      expect([code, out.replaceAll(/\s+/g, ' ')]).toEqual([
        1,
        expect.stringMatching(/mill\/debug admits \S+ → \S+\. Narrow/),
      ])
    },
  )
})

describe('policy compile --check', () => {
  test('has no remark on imported lines that match their pods', async () => {
    const mill = await importedMill()
    expect((await mill.run('policy', 'compile', '.', '--check')).out).toMatch(/^OK +The policies follow the lines.\n$/)
  })

  test.each([
    ['{team=store}/app=silo', '{team=store}/app=sillo', 'no pod of {team=store}/app=sillo'],
    ['{team=store}/app=silo', '{team=stroe}/app=silo', 'no pod of {team=stroe}/app=silo'],
    ['mill/app=grinder+sifter:', 'mill/tier=back:', 'no pod of mill/tier=back'],
    [':sql,stats', ':psql,stats', 'has a port named psql'],
  ])('names an imported line whose %s became %s', async (old, typed, remark) => {
    const mill = await importedMill()
    mill.write('portolan-access.txt', mill.read('portolan-access.txt').replace(old, typed))
    for (const flags of [[], ['--check']]) {
      const { code, out } = await mill.run('policy', 'compile', '.', ...flags)
      expect([code, out.replaceAll(/\s+/g, ' ')]).toEqual([0, expect.stringContaining(remark)])
    }
  })
})

test('policy lint takes a directory of policies, and finds its workloads in the repository', async () => {
  const mill = await importedMill({ '.git/HEAD': 'ref: refs/heads/main\n' })
  mill.write('policies/mill/typo.yaml', policy('mill/typo', ingressOf('hopper', '{ports: [{port: psql}]}')))
  for (const directory of ['.', './policies/mill'])
    expect((await mill.run('policy', 'lint', directory)).out).toContain('[policy.no-such-port]')
  expect(await mill.run('policy', 'lint', './absent')).toMatchObject({ code: 2 })
})

test('the review of a directory without workloads takes those of its repository', async () => {
  const mill = await importedMill({ '.git/HEAD': 'ref: refs/heads/main\n' })
  expect(await mill.run('policy', 'review', './policies', '-A', '--base', '../base')).toMatchObject({ code: 0 })
})

test.each([
  ['mill/grinder', 'store/silo'],
  ['mill/hopper', 'mill/sifter'],
])('policy block closes %s → %s, which imported lines have in another form', async (client, server) => {
  const mill = await importedMill()
  expect(await mill.run('policy', 'block', client, `${server}:5432`, '.')).toMatchObject({ code: 0 })
  expect(workingCalls(mill)).toEqual(calls.filter((call) => call !== `${client} ${server}`))
  expect(Object.values(mill.tree()).join('\n')).toContain(`deny ${client} -> ${server}:5432`)
  expect(await mill.run('policy', 'compile', '.', '--check')).toMatchObject({ code: 0 })
})

test('a rename may copy an imported rule for every address, and may not widen it', async () => {
  const toAnywhere = '{to: [{ipBlock: {cidr: 0.0.0.0/0}}], ports: [{port: 443}]}'
  const mill = await importedMill({ 'policies/mill/out.yaml': policy('mill/out', egressOf('hopper', toAnywhere)) })
  mill.remove('apps/mill/hopper.yaml')
  mill.write('apps/mill/feeder.yaml', deployment('mill/feeder', served))
  expect(await mill.run('policy', 'compile', '.', '--rename', 'mill/hopper=mill/feeder')).toMatchObject({ code: 0 })
  expect(await checkChange(mill)).toMatchObject({ code: 0 })

  for (const [path, text] of Object.entries(mill.tree()))
    if (path.endsWith('portolan-access.txt'))
      mill.write(path, text.replace(/(mill\/feeder -> 0\.0\.0\.0\/0):443/, '$1:22,443'))
  await mill.run('policy', 'compile', '.')
  expect(await checkChange(mill)).toMatchObject({ code: 1, out: expect.stringContaining('mill/feeder → any address') })
})
