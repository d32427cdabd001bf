/** Imported lines can select a workload only through a list or a label. It can still be added, renamed, moved and deleted. */

import { describe, expect, test } from 'vitest'
import { app, defaultDeny, deployment, egressOf, policy, repositoryWith } from '../support/handwritten-mill'
import { allows, parsePolicies } from '../support/plain-network-policy'

type Repository = ReturnType<typeof repositoryWith>

const machines = '{matchExpressions: [{key: app, operator: In, values: [grinder, sifter]}]}'
const tiers = '{matchExpressions: [{key: tier, operator: In, values: [front, back]}]}'
const anywhere = (name: string): string => `{namespaceSelector: {}, podSelector: {matchLabels: {app: ${name}}}}`
const rule = (side: string, peer: string): string => `[{${side}: [${peer}], ports: [{port: 8080}]}]`
const siloService =
  'apiVersion: v1\nkind: Service\nmetadata: {name: silo, namespace: mill}\nspec: {selector: {app: silo}, ports: [{port: 80, targetPort: 8080}]}\n'

const tierOf: Readonly<Record<string, string>> = { hopper: 'front', chute: 'back', belt: 'back' }
const present = ['mill/hopper', 'mill/grinder', 'mill/sifter', 'mill/chute', 'mill/belt', 'mill/silo', 'yard/gauge']

function labelsOf(id: string): Readonly<Record<string, string>> {
  const name = id.split('/')[1]
  return { app: name, ...(name in tierOf && { tier: tierOf[name] }) }
}

function manifestOf(id: string, container = ''): string {
  const labels = Object.entries(labelsOf(id)).map(([key, value]) => `${key}: ${value}`)
  return deployment(id, { labels: labels.join(', '), container: `ports: [{containerPort: 8080}], ${container}` })
}

/** Only `hopper` and `silo` get a `workload` line. `hopper` also has the tier `front` alone, and may call every address. */
async function importedMill(): Promise<Repository> {
  const toEveryone = '{to: [{ipBlock: {cidr: 0.0.0.0/0}}], ports: [{port: 443}]}'
  const mill = repositoryWith({
    ...Object.fromEntries(present.map((id) => [`apps/${id}.yaml`, manifestOf(id)])),
    'apps/service.yaml': siloService,
    'apps/grinder-service.yaml': siloService.replaceAll('silo', 'grinder'),
    'policies/all.yaml': [
      defaultDeny,
      policy(
        'mill/hopper',
        egressOf('hopper', `{to: [{podSelector: ${machines}}], ports: [{port: 8080}]}`, toEveryone),
      ),
      policy(
        'mill/machines',
        `{podSelector: ${machines}, policyTypes: [Ingress], ingress: ${rule('from', app('hopper'))}}`,
      ),
      policy('mill/tiers', `{podSelector: ${tiers}, policyTypes: [Egress], egress: ${rule('to', app('silo'))}}`),
      policy(
        'mill/silo',
        `{podSelector: {matchLabels: {app: silo}}, policyTypes: [Ingress], ingress: ${rule('from', `{podSelector: ${tiers}}, ${anywhere('gauge')}`)}}`,
      ),
    ].join('---\n'),
  })
  expect(await mill.prepare('policy', 'import', '.')).toMatchObject({ code: 0 })
  mill.merge()
  return mill
}

const calls = [
  'mill/hopper mill/grinder',
  'mill/hopper mill/sifter',
  'mill/hopper mill/silo',
  'mill/chute mill/silo',
  'mill/belt mill/silo',
  'yard/gauge mill/silo',
]

/** Lists the calls that work, and that have an end in `mill`. */
function workingCalls(mill: Repository, ids: readonly string[] = present): ReadonlySet<string> {
  const texts = Object.entries(mill.tree()).flatMap(([path, text]) =>
    text.includes('NetworkPolicy') && path.endsWith('.yaml') ? text : [],
  )
  const policies = parsePolicies(texts)
  const podOf = (id: string) => {
    const [namespace, name] = id.split('/')
    return { namespace, kind: 'Deployment', name, labels: labelsOf(id), port: 8080 }
  }
  const pairs = ids.flatMap((client) => ids.map((server) => [client, server]))
  return new Set(
    pairs
      .filter((ends) => ends.join().includes('mill/') && allows(policies, podOf(ends[0]), podOf(ends[1]), 8080))
      .map((ends) => ends.join(' ')),
  )
}

const checkChange = (mill: Repository) => mill.run('policy', 'review', '.', '-A', '--base', '../base')

/** Runs each printed command that has these words. */
async function runPrinted(mill: Repository, out: string, words: string): Promise<void> {
  const commands = out.split('\n').filter((line) => line.trim().startsWith('portolan ') && line.includes(words))
  expect(commands, out).not.toEqual([])
  for (const command of commands)
    expect(await mill.run(...command.trim().replaceAll("'", '').split(' ').slice(1))).toMatchObject({ code: 0 })
}

describe('a pull request that deletes', () => {
  test.each([
    { subject: 'one value of a list', ids: ['mill/sifter'], label: 'sifter' },
    { subject: 'every value of a list', ids: ['mill/sifter', 'mill/grinder'], label: 'grinder' },
    { subject: 'the only client of a Service, with a label of its own,', ids: ['mill/hopper'], label: 'front' },
    { subject: 'all workloads with a label', ids: ['mill/chute', 'mill/belt'], label: 'back' },
    { subject: 'a client that a line selects in every namespace', ids: ['yard/gauge'], label: 'gauge' },
  ])('$subject fails until its command has taken the label out of the rules', async ({ ids, label }) => {
    const mill = await importedMill()
    for (const id of ids) mill.remove(`apps/${id}.yaml`)
    if (ids.includes('mill/grinder')) mill.remove('apps/grinder-service.yaml')
    const failed = await checkChange(mill)
    expect(failed).toMatchObject({ code: 1, out: expect.stringContaining('any pod with its labels') })
    await runPrinted(mill, failed.out, 'remove --workload')
    expect(JSON.stringify(mill.tree())).not.toMatch(new RegExp(`\\b${label}\\b`))
    expect(workingCalls(mill)).toEqual(new Set(calls.filter((call) => !ids.some((id) => call.includes(id)))))
    expect(await checkChange(mill)).toMatchObject({ code: 0 })
  })

  test('one value of a list does not say that the other values lose their access', async () => {
    const mill = await importedMill()
    await mill.run('policy', 'remove', '--workload', 'mill/sifter', '.')
    mill.remove('apps/mill/sifter.yaml')
    const { out } = await checkChange(mill)
    expect(out.replaceAll(/\s+/g, ' ')).toContain('grinder+sifter:8080, only for a removed workload')
  })

  test('a workload whose label still serves another one passes', async () => {
    const mill = await importedMill()
    mill.remove('apps/mill/chute.yaml')
    expect(await checkChange(mill)).toMatchObject({ code: 0 })
  })

  test('a workload passes while the cluster runs another one with its label, and fails while it runs only that one', async () => {
    const mill = await importedMill()
    const check = (ids: readonly string[]) => {
      mill.write('../cluster.yaml', ids.join('---\n'))
      return mill.run('policy', 'review', '.', '-A', '--base', '../base', '--from', '../cluster.yaml')
    }
    const running = present.map((id) => manifestOf(id))
    mill.remove('apps/mill/sifter.yaml')
    expect((await check(running)).out).toContain('keeps its rules')
    const other = deployment('mill/sieve', { labels: 'app: sifter, size: fine' })
    expect((await check([...running, other])).out).not.toContain('keeps its rules')
  })
})

test.each([
  ['mill/sifter', 'mill/sieve'],
  ['mill/sifter', 'yard/sifter'],
  ['mill/hopper', 'mill/funnel'],
  ['yard/gauge', 'yard/meter'],
])('a pull request that replaces %s with %s gets one command, and a later one', async (former, next) => {
  const mill = await importedMill()
  const ids = [...present, next]
  const renamed = calls.map((call) => call.replace(former, next))
  mill.write(`apps/${former}.yaml`, manifestOf(next))
  const failed = await checkChange(mill)
  expect(failed.code).toBe(1)
  await runPrinted(mill, failed.out, '--rename')
  expect(workingCalls(mill, ids)).toEqual(new Set([...calls, ...renamed]))
  const passed = await checkChange(mill)
  expect(passed).toMatchObject({ code: 0 })

  mill.merge()
  await runPrinted(mill, passed.out, 'remove --workload')
  expect(workingCalls(mill, ids)).toEqual(new Set(renamed))
  expect(mill.read('portolan-access.txt')).not.toContain(former)
  expect(await checkChange(mill)).toMatchObject({ code: 0 })
})

test('a pull request that renames a workload and keeps its labels needs no command', async () => {
  const mill = await importedMill()
  mill.write('apps/mill/sifter.yaml', manifestOf('mill/sifter').replace('name: sifter', 'name: sieve'))
  const { code, out } = await checkChange(mill)
  expect([code, out.replaceAll(/\s+/g, ' ')]).toEqual([0, expect.stringContaining('access under a new name')])
  expect(out).not.toContain('portolan policy')
})

test('the later removal of a renamed workload closes only its own value of a list', async () => {
  const mill = await importedMill()
  mill.write('apps/mill/sifter.yaml', manifestOf('mill/sieve'))
  await mill.run('policy', 'compile', '.', '--rename', 'mill/sifter=mill/sieve', '--old-labels', 'app=sifter,tier=back')
  mill.merge()
  expect(await mill.run('policy', 'remove', '--workload', 'mill/sifter', '.')).toMatchObject({ code: 0 })
  expect((await checkChange(mill)).out.replaceAll(/\s+/g, ' ')).toContain('only for a removed workload')
})

test('the command for a new service with an outside call settles its pull request', async () => {
  const mill = await importedMill()
  mill.write(
    'apps/mill/scale.yaml',
    manifestOf('mill/scale', 'env: [{name: PAY_URL, value: "https://pay.example.org"}]'),
  )
  const [, command] = /^Fix[\s\S]*?portolan (policy .*)$/m.exec((await checkChange(mill)).out)
  await mill.run(...command.split(' '))
  expect(await checkChange(mill)).toMatchObject({ code: 0 })
})

test('a pull request that moves a workload away from a label that others have too gets one command', async () => {
  const mill = await importedMill()
  mill.write('apps/mill/chute.yaml', manifestOf('yard/chute'))
  const failed = await checkChange(mill)
  expect(failed.code).toBe(3)
  await runPrinted(mill, failed.out, '--rename')
  expect(workingCalls(mill, [...present, 'yard/chute'])).toEqual(new Set([...calls, 'yard/chute mill/silo']))
  expect(await checkChange(mill)).toMatchObject({ code: 0 })
})

test('a pull request that moves a workload into an open namespace needs no line for its outside calls', async () => {
  const mill = await importedMill()
  mill.write('apps/mill/hopper.yaml', manifestOf('yard/hopper'))
  await runPrinted(mill, (await checkChange(mill)).out, '--rename')
  expect(await checkChange(mill)).toMatchObject({ code: 0 })
})

test('a review with a record also fails for a label that stays while the change adds another workload', async () => {
  const mill = await importedMill()
  const podOf = (name: string, address: string, port: number) => {
    const workload = { kind: 'Deployment', name }
    return { namespace: 'mill', name: `${name}-1`, address, workload, labels: labelsOf(`mill/${name}`), port }
  }
  const times = { firstSeen: '2027-01-01T00:00:00Z', lastSeen: '2027-01-08T00:00:00Z' }
  const ends = { pod: podOf('silo', '10.244.1.1', 8080), peer: { kind: 'pod', ...podOf('belt', '10.244.1.2', 0) } }
  const flow = { ...times, ...ends, hits: 900, protocol: 'TCP', decision: 'ALLOW', direction: 'INGRESS' }
  mill.write('../flows.jsonl', `${JSON.stringify(flow)}\n`)
  mill.write('apps/mill/sifter.yaml', manifestOf('mill/scale'))
  const { code, out } = await mill.run('policy', 'review', '.', '-A', '--base', '../base', '--flows', '../flows.jsonl')
  expect([code, out]).toEqual([1, expect.stringContaining('removes Deployment mill/sifter, and keeps its rules')])
})

describe('policy remove --workload', () => {
  const remove = (mill: Repository, id: string, ...flags: string[]) =>
    mill.run('policy', 'remove', '--workload', id, '.', ...flags)

  test('takes the labels from a manifest that is still there', async () => {
    const mill = await importedMill()
    expect(await remove(mill, 'mill/sifter')).toMatchObject({ code: 0 })
    expect(mill.read('portolan-access.txt')).not.toContain('sifter')
  })

  test('offers no label that no line has', async () => {
    const refused = await remove(await importedMill(), 'mill/absent')
    expect(refused).toMatchObject({ code: 2, err: expect.stringContaining('--old-labels KEY=VALUE') })
  })

  test('offers the labels that may have been those of a workload, and changes nothing', async () => {
    const mill = await importedMill()
    mill.remove('apps/mill/sifter.yaml')
    const tree = mill.tree()
    const refused = await remove(mill, 'mill/sifter')
    expect(refused).toMatchObject({ code: 2, err: expect.stringContaining('--old-labels app=sifter') })
    for (const labels of ['sifter', 'app=*', 'app=a+b', '*'])
      expect(await remove(mill, 'mill/sifter', '--old-labels', labels)).toMatchObject({ code: 2 })
    expect(mill.tree()).toEqual(tree)
  })

  test('is unknown while a label that matches nothing may have been that of the workload', async () => {
    const mill = await importedMill()
    mill.remove('apps/mill/hopper.yaml')
    expect(await remove(mill, 'mill/hopper')).toMatchObject({
      code: 3,
      out: expect.stringContaining('mill/tier=front'),
    })
    expect(await remove(mill, 'mill/hopper', '--old-labels', 'app=hopper,tier=front')).toMatchObject({ code: 0 })
    expect(mill.read('portolan-access.txt')).not.toContain('front')
  })

  test('keeps the denial of a label that the next workload can have', async () => {
    const mill = await importedMill()
    await mill.run('policy', 'block', 'mill/tier=front', 'mill/chute', '.')
    expect(await remove(mill, 'mill/hopper')).toMatchObject({ code: 0 })
    expect(mill.lines('portolan-access.txt', 'deny')).toEqual([expect.stringContaining('mill/tier=front')])
  })
})

test('the command for a new service succeeds beside an imported rule for every address', async () => {
  const mill = await importedMill()
  mill.write('apps/mill/scale.yaml', manifestOf('mill/scale', 'env: [{name: SILO_ADDR, value: "silo:80"}]'))
  const failed = await checkChange(mill)
  expect(failed.code).toBe(1)
  await runPrinted(mill, failed.out, 'policy allow')
  expect(workingCalls(mill, [...present, 'mill/scale'])).toEqual(new Set([...calls, 'mill/scale mill/silo']))
  expect(await checkChange(mill)).toMatchObject({ code: 0 })
})

test.each([
  'silo.mill',
  'silo.mill.svc',
  'silo.mill.svc.cluster.local',
  'silo.mill.svc.cluster.local.',
  'silo.mill.svc.corp',
])('a typed line with the server %s gets the pods and the port of that Service', async (name) => {
  const mill = await importedMill()
  const typed = `allow mill/sifter -> ${name}:80\ndeny mill/grinder -> ${name}\n`
  mill.write('portolan-access.txt', mill.read('portolan-access.txt') + typed)
  expect((await mill.run('policy', 'compile', '.', '--check')).code).toBe(1)
  expect(await mill.run('policy', 'compile', '.')).toMatchObject({ code: 0, out: expect.stringContaining('Resolved') })
  expect(mill.lines()).toContain('allow mill/sifter -> mill/silo:8080')
  expect(mill.read('portolan-access.txt')).toMatch(/^deny mill\/grinder -> mill\/silo\b/m)
  expect(workingCalls(mill)).toEqual(new Set([...calls, 'mill/sifter mill/silo']))
})

test('a typed line with the name of a Service that no input has is refused', async () => {
  const mill = await importedMill()
  mill.write('portolan-access.txt', `${mill.read('portolan-access.txt')}allow mill/sifter -> bin.mill.svc:80\n`)
  const refused = await mill.run('policy', 'compile', '.')
  expect(refused).toMatchObject({ code: 2, err: expect.stringContaining('Service mill/bin') })
})

test.each([
  ['policy', 'allow', 'mill/sifter-5d9c7b-x2k4q', 'mill/silo:8080', '.'],
  ['policy', 'block', 'mill/hopper', 'mill/sifter-0', '.'],
  ['policy', 'remove', 'mill/hopper', 'mill/sifter-x2k4q', '.'],
  ['policy', 'remove', '--workload', 'mill/sifter-5d9c7b-x2k4q', '.'],
  ['policy', 'reach', 'mill/sifter-5d9c7b-x2k4q -> mill/silo', '--from', '.'],
  ['explain', 'mill/sifter-5d9c7b-x2k4q', 'mill/silo:80', '--from', '.'],
])('%s %s %s %s offers the workload of the pod', async (...words) => {
  const mill = await importedMill()
  const { code, err } = await mill.run(...words)
  expect([code, err]).toEqual([2, expect.stringMatching(/write its workload mill\/sifter$/m)])
})
