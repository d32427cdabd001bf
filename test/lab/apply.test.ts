/** `policy apply` and `policy print` against a real API server. Every state that a watch sees is evaluated independently. */
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest'
import { parse } from 'yaml'
import { admitting, networkPolicy, podManifest } from '../support/apply-model'
import { plugins } from '../support/new-namespaces'
import { allows } from '../support/plain-network-policy'
import { type CommandResult, runInLab, writePolicies } from './apply-lab'
import type { Json } from './control-plane'
import { describeLab } from './describe-lab'
import { eventually } from './eventually'
import { checkout, type Lab } from './lab'
import { addSchemalessKind } from './schemaless-kind'
import {
  accessOf,
  api,
  closed,
  db,
  deny,
  expectSafeStates,
  names,
  startWatchedShop,
  type WatchedShop,
  withMetadata,
} from './watched-shop'

let lab: Lab
let { present, states, create, settle, appliedNames, reset, stop } = {} as WatchedShop

type Applied = CommandResult & { readonly writes: number }

/** Applies the files, and checks the guarantee in each state on the way. */
async function apply(files: readonly Json[], flags = '', killAfter?: number): Promise<Applied> {
  const [before, after] = [accessOf(await settle()), accessOf(files)]
  states.length = 0
  writePolicies(lab, 'policies', files)
  const result = await runInLab(lab, `policy apply policies --yes --wait 0s ${flags}`.trim().split(' '), killAfter)
  await settle()
  expectSafeStates(states, [before, after])
  return { ...result, writes: states.length }
}

async function expectApplied(files: readonly Json[], flags = ''): Promise<Applied> {
  const result = await apply(files, flags)
  expect(result.status, result.all).toBe(0)
  expect(await appliedNames()).toEqual(files.map(({ metadata }) => metadata.name).sort())
  expect(accessOf(await settle())).toEqual(accessOf(files))
  return result
}

async function expectRefused(files: readonly Json[], text: string, flags = ''): Promise<void> {
  const { status, writes, all } = await apply(files, flags)
  expect({ status, writes }, all).toEqual({ status: 2, writes: 0 })
  expect(all.replaceAll(/\s+/g, ' ')).toContain(text)
}

describeLab('policy apply on an API server', () => {
  beforeAll(async () => {
    ;({ lab, present, states, create, settle, appliedNames, reset, stop } = await startWatchedShop())
  })
  beforeEach(() => reset())
  afterAll(() => stop?.())

  test('a policy that is crossed for a future pod is written twice, and that pod never gets through', async () => {
    const both = (from: object, to: object) =>
      networkPolicy('both', {
        podSelector: {},
        policyTypes: ['Ingress', 'Egress'],
        ingress: [{ from: [from] }],
        egress: [{ to: [to] }],
      })
    const everyPod = { podSelector: {} }
    const allBut = { podSelector: { matchExpressions: [{ key: 'app', operator: 'NotIn', values: ['next'] }] } }
    await expectApplied([both(allBut, everyPod)])
    await expectApplied([both(everyPod, allBut)])
    const versions = states.flat().filter(({ metadata }) => metadata.name === 'both')
    expect(new Set(versions.map(({ metadata }) => metadata.resourceVersion)).size).toBe(3)
    const future = (app: string) => ({ namespace: 'shop', kind: 'Pod', name: app, labels: { app }, port: 80 })
    for (const state of states)
      expect(allows(state, future('next'), { ...future('next'), name: 'other' }, 80)).toBe(false)
  })

  test('a first closing, a moved rule and the loss of two overlapping policies keep the guarantee', async () => {
    const { out } = await expectApplied(closed)
    expect(out).toMatch(/^Cluster +lab \(https:.*\nOpens +nothing\nCloses +farm\/guest → shop\/api\n/)
    const swapped = [
      networkPolicy('api', db.spec),
      networkPolicy('db', api.spec),
      networkPolicy('more', admitting('db', 'web')),
    ]
    await expectApplied([...swapped, deny])
    await expectApplied([networkPolicy('db', api.spec)], '--open shop')
  })

  test('a run that is killed is finished by the next one, also with other files', async () => {
    await expectApplied([db])
    expect((await apply([api, deny], '', 3)).status).toBe('SIGKILL')
    expect((await apply([api, deny], '--dry-run')).status).toBe(1)
    expect((await apply([api, deny], '', 2)).status).toBe('SIGKILL')
    await expectApplied(closed)
  })

  test('a trial opens no protected pod beside 40 policies of 3 labels, and only --end-trial ends it', async () => {
    const others = Array.from({ length: 40 }, (_, at) =>
      networkPolicy(`other-${at}`, {
        podSelector: { matchLabels: { name: `n${at}`, instance: `i${at}`, part: `p${at}` } },
      }),
    )
    await create(db, ...others)
    const before = accessOf(await settle())
    // The files lack the policy of db, which gives status 1 until they have it.
    expect(await apply([api, deny], '--trial 7d')).toMatchObject({
      status: 1,
      out: expect.stringMatching(/A later pod.*Still open shop\/db admits/s),
    })
    expect(await apply([api, deny])).toMatchObject({
      status: 1,
      writes: 0,
      out: expect.stringMatching(/^On trial +shop, until/m),
    })
    expect(accessOf(await settle())).toEqual(before)
    expect((await apply(closed, '--end-trial')).status).toBe(0)
    expect(accessOf(await settle())).toEqual(accessOf(closed))
    expect((await appliedNames()).filter((name) => name.startsWith('00-'))).toEqual([])
  })

  test('a running trial of 0.13.0 is listed, and stays until --end-trial', async () => {
    const released = join(lab.directory, 'released')
    cpSync(join(checkout, 'test/recordings/0.13.0'), released, { recursive: true })
    const run = (...flags: string[]) =>
      runInLab(lab, ['policy', 'apply', `${released}/policies`, '--yes', '--wait', '0s', ...flags])
    // The recorded trial would be overdue after January 13, 2027.
    const trial = join(released, 'trial.yaml')
    writeFileSync(trial, readFileSync(trial, 'utf8').replace('"2027-', '"2127-'))
    await lab.kubectl(['apply', '-f', trial, '-f', `${released}/policies`])
    expect(await run()).toMatchObject({ status: 0, out: expect.stringMatching(/^On trial +shop/m) })
    expect(accessOf(await settle())).toContain('guest db')
    expect(await run('--end-trial')).toMatchObject({ status: 0 })
    expect(await appliedNames()).not.toContain('00-trial')
    expect(accessOf(await settle())).not.toContain('guest db')
  })

  test('a running trial of 0.14.0 is renewed and ended by its owner', async () => {
    const [recording, repository] = [join(checkout, 'test/recordings/0.14.0'), join(lab.directory, 'deploy')]
    cpSync(join(recording, 'policies'), join(repository, 'policies'), { recursive: true })
    await lab.hub.run(['git', 'init', '--quiet', repository])
    await lab.hub.run(['git', '-C', repository, 'remote', 'add', 'origin', 'https://git.example.org/deploy.git'])
    const { items } = parse(readFileSync(join(recording, 'on-trial.yaml'), 'utf8'))
    await create(...items.map((policy: Json) => withMetadata(policy, { resourceVersion: undefined, uid: undefined })))
    const run = (...flags: string[]) =>
      runInLab(lab, ['policy', 'apply', 'deploy/policies', '--yes', '--wait', '0s', ...flags])
    expect((await run()).out).toMatch(/^On trial +shop/m)
    expect(await run('--trial', '7d')).toMatchObject({ status: 0 })
    expect(await run()).toMatchObject({ status: 0 })
    expect(accessOf(await settle())).toContain('guest db')
    expect(await run('--end-trial')).toMatchObject({ status: 0 })
    expect((await appliedNames()).filter((name) => name.startsWith('00-'))).toEqual([])
    expect(accessOf(await settle())).not.toContain('guest db')
  })

  test('one new line is two writes without a wait, a repeat is none, and a revert closes it again', async () => {
    const directory = join(lab.directory, 'lines')
    const run = (line: string) => runInLab(lab, `policy ${line}`.split(' '))
    const writeLines = async (...lines: readonly string[]) => {
      const workloads = names.map((name) => `workload shop/${name} Deployment app=${name}`)
      const text = [
        'format 3',
        'platform | kind=NetworkPolicy dns=kube-system/k8s-app=kube-dns',
        'namespace shop',
        ...workloads,
        'allow shop/web -> shop/api:80',
        ...lines,
        '',
      ]
      mkdirSync(join(directory, 'shop'), { recursive: true })
      writeFileSync(join(directory, 'shop/portolan-access.txt'), text.join('\n'))
      expect((await run('compile lines')).all).toContain('The policies now follow the lines')
    }
    await writeLines()
    expect((await run('apply lines --yes --wait 0s')).status).toBe(0)
    await writeLines('allow shop/api -> shop/db:80')
    const { all } = await run('apply lines --yes')
    expect(all.match(/^(?:\[\d|waiting)/gm), all).toEqual(['[1', '[2'])
    expect(JSON.parse((await run('apply lines -o json')).out)).toMatchObject({ status: 'ok', written: 0, steps: [] })
    await writeLines()
    expect((await run('apply lines --yes')).out).toMatch(/Closes +shop\/api → shop\/db \(TCP 80\)/)
    expect(accessOf(await settle()).filter((one) => /^(?:web|api) /.test(one))).toEqual(['web api'])
    expect((await run('block shop/web shop/api lines --context lab')).out).toMatch(
      /portolan policy apply lines -n shop --context lab$/m,
    )

    await create(networkPolicy('hotfix', { podSelector: {}, policyTypes: ['Ingress'], ingress: [{}] }))
    expect(await run('apply lines --yes --wait 0s')).toMatchObject({
      status: 1,
      out: expect.stringMatching(/^Still open shop\/hotfix admits everyone/m),
    })
    await create(networkPolicy('hotfix-out', { podSelector: {}, policyTypes: ['Egress'], egress: [{}] }))
    expect(await run('apply lines --dry-run')).toMatchObject({
      status: 1,
      out: expect.stringMatching(/^Still open The files forbid shop\/web → shop\/api/m),
    })
  })

  test('a reverted policy that kubectl has applied gives status 1, until --adopt deletes it', async () => {
    await lab.apply(closed.map((one) => withMetadata(one, { labels: { 'app.kubernetes.io/managed-by': 'portolan' } })))
    expect(await apply([api, deny])).toMatchObject({
      status: 1,
      out: expect.stringContaining('policy apply policies --adopt'),
    })
    expect((await apply([api, deny], '--dry-run')).out).toContain('policy apply policies --adopt --dry-run')
    await expectApplied([api, deny], '--adopt')
  })

  test('an import takes the policies of kubectl, leaves that of Helm, and its apply replaces them', async () => {
    const ofHelm = withMetadata(networkPolicy('chart', admitting('web', 'db')), {
      labels: { 'app.kubernetes.io/managed-by': 'Helm' },
      annotations: { 'meta.helm.sh/release-name': 'chart', 'meta.helm.sh/release-namespace': 'shop' },
    })
    await lab.apply([api, deny])
    await create(db, ofHelm)
    const before = accessOf(await settle())
    const run = (line: string) => runInLab(lab, line.split(' '))
    const imported = await run('policy import imported -o json')
    expect(imported.status, imported.all).toBe(0)
    const report = JSON.parse(imported.out)
    expect(report.imported.map(({ policy }: Json) => policy.name).sort()).toEqual(['api', 'db', 'deny'])
    expect(report.staying).toMatchObject([{ policy: { name: 'chart' }, reason: { kind: 'owned' } }])

    const plan = await run('policy apply imported --dry-run -o json')
    expect(JSON.parse(plan.out), plan.all).toMatchObject({ opens: { count: 0 }, closes: { count: 0 }, refusals: [] })
    const applied = await run('policy apply imported --yes --wait 0s')
    expect(applied.status, applied.all).toBe(0)
    expect(accessOf(await settle())).toEqual(before)
    expect((await appliedNames()).filter((name) => /^(?:api|db|deny|chart)$/.test(name))).toEqual(['chart'])
    expect((await run('policy apply imported --dry-run')).status).toBe(0)
  })

  test('a crossed connection, a rejected policy, a full quota and a dropped default deny change nothing', async () => {
    await expectApplied(closed)
    const noEgress = networkPolicy('deny', { podSelector: {}, policyTypes: ['Egress'] }, { namespace: 'farm' })
    const everyone = networkPolicy('api', { ...api.spec, ingress: [{}] })
    await expectRefused(
      [everyone, db, deny, noEgress],
      'portolan policy apply policies -n farm && portolan policy apply policies',
    )
    await expectRefused(
      [networkPolicy('web', admitting('web', 'db'), { namespace: 'absent' }), api, deny],
      'Cannot create NetworkPolicy absent/web',
    )
    await expectRefused([api, db], 'portolan policy apply policies --open shop')

    const quotas = '/api/v1/namespaces/shop/resourcequotas'
    const count = (value: number) => ({ 'count/networkpolicies.networking.k8s.io': String(value) })
    await lab.api('POST', quotas, { metadata: { name: 'few' }, spec: { hard: count(4) } })
    await lab.api('PATCH', `${quotas}/few/status`, { status: { hard: count(4), used: count(3) } })
    const more = ['one', 'two'].map((name) => networkPolicy(name, admitting('web', 'db')))
    await expectRefused([...closed, ...more], 'ResourceQuota shop/few has room for 1 more')
    await lab.api('DELETE', `${quotas}/few`)
  })

  test('a moved directory ends its trial, and gives status 1 until --adopt deletes what it has left', async () => {
    writePolicies(lab, 'former', closed)
    expect((await runInLab(lab, 'policy apply former --yes --wait 0s --trial 1d'.split(' '))).status).toBe(0)
    rmSync(join(lab.directory, 'former'), { recursive: true })
    const { steps, strays } = JSON.parse((await apply([deny], '--end-trial --dry-run -o json')).out)
    expect(strays).toEqual(expect.arrayContaining(['NetworkPolicy shop/api', expect.stringContaining('00-bridge')]))
    const deleted = steps.flatMap(({ writes }) => writes.filter(({ verb }) => verb === 'delete'))
    expect(deleted).toMatchObject([{ policy: expect.stringContaining('00-bridge') }])
    await expectApplied([deny], '--adopt --end-trial')
  })

  test('a policy outside the plan that someone deletes during the apply gives status 1', async () => {
    const web = networkPolicy('web', admitting('web', 'db'))
    await expectApplied([...closed, web])
    writePolicies(lab, 'policies', [api, networkPolicy('db', web.spec), networkPolicy('web', db.spec), deny])
    const running = runInLab(lab, 'policy apply policies --yes --wait 5s'.split(' '))
    await eventually('the bridge', () => [...present.values()].some(({ metadata }) => metadata.name.startsWith('00-')))
    await lab.api('DELETE', '/apis/networking.k8s.io/v1/namespaces/shop/networkpolicies/api')
    expect(await running).toMatchObject({ status: 1, out: expect.stringContaining('NetworkPolicy shop/api') })
  })

  test("another directory's policy and Helm's stay, and neither is overwritten", async () => {
    writePolicies(lab, 'other', [db])
    expect((await runInLab(lab, ['policy', 'apply', 'other', '--yes', '--wait', '0s'])).status).toBe(0)
    await create(withMetadata(api, { annotations: { 'meta.helm.sh/release-name': 'shop' } }))
    await expectRefused([networkPolicy('db', admitting('db'))], 'other has applied shop/db')
    await expectRefused([networkPolicy('api', admitting('api'))], 'Release shop has not deployed')
    writePolicies(lab, 'policies', [deny])
    expect(await runInLab(lab, ['policy', 'apply', 'policies', '--yes', '--wait', '0s'])).toMatchObject({
      status: 1,
      out: expect.stringContaining('Still open shop/db admits'),
    })
    expect(await appliedNames()).toEqual(['api', 'db', 'deny'])
  })

  test('the shipped role is enough, and the role of the other commands can only plan', async () => {
    for (const role of ['applier', 'reader']) {
      await lab.apply(readFileSync(join(checkout, `rbac/portolan-${role}.yaml`), 'utf8'))
      await lab.kubectl(['create', 'clusterrolebinding', role, `--clusterrole=portolan-${role}`, `--user=${role}`])
    }
    expect(await apply(closed, '--as reader --dry-run')).toMatchObject({ status: 1, writes: 0 })
    await expectRefused(closed, 'forbidden', '--as reader')
    await expectApplied(closed, '--as applier')
    await expectApplied([networkPolicy('api', db.spec), networkPolicy('db', api.spec), deny], '--as applier')
  })

  test('kubectl removes the last rule of a policy that it has not applied, and takes a large one', async () => {
    await create(db, deny)
    const clients = Array.from({ length: 6000 }, (_, at) => `client-${at}`)
    const files = [
      networkPolicy('api', admitting('api', ...clients, 'web')),
      networkPolicy('db', admitting('db')),
      deny,
    ]
    writePolicies(lab, 'policies', files)
    const { out } = await runInLab(lab, ['policy', 'print', 'policies'])
    await lab.apply(out)
    const applied = await settle()
    expect(accessOf(applied)).toEqual(accessOf(files))
    await lab.apply(out)
    expect(await settle()).toEqual(applied)
    await expectApplied(files)
  })

  test.each([
    ['calico', 'crd.projectcalico.org/v1', 'GlobalNetworkPolicy', { tier: 'default' }],
    ['cilium', 'cilium.io/v2', 'CiliumClusterwideNetworkPolicy', {}],
  ] as const)(
    'under %s, "namespace *" is written once, and only --open deletes it',
    async (plugin, version, kind, defaults) => {
      const path = await addSchemalessKind(lab, version, kind, defaults)
      await lab.apply(`${plugins[plugin]}---\n{apiVersion: v1, kind: Node, metadata: {name: a}}`)
      onTestFinished(async () => void (await lab.kubectl(['delete', '-f', '-'], plugins[plugin])))
      const run = (verb: string, ...flags: string[]) =>
        runInLab(lab, ['policy', verb, plugin, '--context', 'lab', ...flags])
      const write = (...flags: string[]) => run('apply', '--yes', '--wait', '0s', ...flags)
      const versions = async () => (await lab.api('GET', path)).items.map(({ metadata }) => metadata.resourceVersion)

      mkdirSync(join(lab.directory, plugin))
      expect(await run('compile', '--close', '*')).toMatchObject({ status: 0 })
      expect(await write()).toMatchObject({ status: 0 })
      const written = await versions()
      expect(written).toHaveLength(1)
      expect(JSON.parse((await write('-o', 'json')).out)).toMatchObject({ status: 'ok', written: 0, steps: [] })

      const later = `after-${plugin}`
      await lab.addNamespace(later)
      await lab.api('POST', `/api/v1/namespaces/${later}/pods`, podManifest('web', { app: 'web' }, later))
      cpSync(join(lab.directory, plugin), join(lab.directory, later), { recursive: true })
      const closing = await runInLab(lab, ['policy', 'compile', later, '--close', later, '--context', 'lab'])
      expect(closing.all).toContain(`portolan policy trial -n ${later} --context lab`)

      const access = join(lab.directory, plugin, 'portolan-access.txt')
      writeFileSync(access, readFileSync(access, 'utf8').replace(/^namespace \*.*\n/m, ''))
      expect(await run('compile')).toMatchObject({ status: 0 })
      expect(await write()).toMatchObject({ status: 2, all: expect.stringContaining("--open '*'") })
      expect(await versions()).toEqual(written)
      expect(await write('--open', '*')).toMatchObject({ status: 0 })
      expect(await versions()).toEqual([])
    },
  )

  test("the manual's admission policy refuses pods until their namespace has a default deny of Portolan's", async () => {
    const manual = readFileSync(join(checkout, 'docs/close.md'), 'utf8')
    const [admission] = /^apiVersion: admissionregistration[^`]+/m.exec(manual) ?? ['']
    await lab.apply(admission)
    onTestFinished(async () => void (await lab.kubectl(['delete', '-f', '-'], admission)))
    const admit = (namespace: string): Promise<string> =>
      lab
        .api('POST', `/api/v1/namespaces/${namespace}/pods?dryRun=All`, podManifest('next', {}, namespace))
        .then(() => 'admitted', String)
    await lab.addNamespace('kube-system')
    await create(deny)
    await expect.poll(() => admit('shop')).toContain('no params found')
    expect(await admit('kube-system')).toBe('admitted')

    mkdirSync(join(lab.directory, 'admitted'))
    const closing = await runInLab(lab, 'policy compile admitted --close shop --context lab'.split(' '))
    expect(closing.all).toContain('portolan policy apply admitted -n shop --context lab --trial 7d')
    await lab.apply((await runInLab(lab, ['policy', 'print', 'admitted'])).out)
    await expect.poll(() => admit('shop')).toBe('admitted')
    expect(await admit('farm')).toContain('no params found')
  })
})
