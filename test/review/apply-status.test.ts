/** The status of `policy apply` is 0 only if the namespaces have the access that was asked for. The cluster is an export. */
import { execFileSync } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { loadAll } from 'js-yaml'
import { describe, expect, onTestFinished, test } from 'vitest'
import { asExport } from '../support/planned-bridge'
import { runWords } from '../support/run-words'

const sample = (name: string): string => readFileSync(`test/review-files/mill/${name}`, 'utf8')

/** The namespace mill, with compiled lines that no cluster has yet. */
async function mill(lines: string | null = sample('access.txt')) {
  const root = mkdtempSync(join(tmpdir(), 'portolan-mill-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  const [repository, policies, exported] = ['repo', 'repo/policies', 'cluster.json'].map((name) => join(root, name))
  mkdirSync(policies, { recursive: true })
  cpSync('test/review-files/mill/apps.yaml', join(repository, 'apps.yaml'))
  const git = (...args: string[]) =>
    execFileSync('git', ['-c', 'user.name=test', '-c', 'user.email=test@example.org', ...args], {
      cwd: repository,
      stdio: 'pipe',
    })
  git('init')
  const objects = new Map<string, object>()
  const keyOf = ({ kind, metadata }): string => `${kind} ${metadata.namespace}/${metadata.name}`
  const save = () => writeFileSync(exported, asExport([...objects.values()]))
  const create = (text: string): void => {
    for (const object of loadAll(text)) objects.set(keyOf(object as never), object as object)
    save()
  }
  create(sample('apps.yaml'))
  const policy = async (line: string) => {
    const words = line.split(' ').map((word) => ({ policies, cluster: exported })[word] ?? word)
    const result = await runWords(['policy', ...words])
    return { ...result, text: (result.out + result.err).replaceAll(/\s+/g, ' ') }
  }
  const dryRun = (flags = '') => policy(`apply policies --dry-run --from cluster ${flags}`.trim())
  if (lines !== null) {
    writeFileSync(join(policies, 'portolan-access.txt'), lines)
    await policy('compile policies')
  }
  return {
    policies,
    git,
    policy,
    create,
    dryRun,
    names: (): string[] => [...objects.keys()].flatMap((key) => key.match(/^NetworkPolicy (.*)/)?.[1] ?? []),
    /** Makes the planned writes, and returns a dry run without flags afterward. */
    async apply(flags = '') {
      const plan = await dryRun(`-o json ${flags}`)
      const { steps, status } = JSON.parse(plan.out || '{}')
      expect(status, plan.text).toMatch(/^(?:ok|trial|differs|unknown)$/)
      for (const { verb, policy: key, object } of steps.flatMap(({ writes }) => writes)) {
        if (verb === 'delete') objects.delete(key)
        else objects.set(key, object)
      }
      save()
      return dryRun()
    },
    startTrial: async (subject: string) => create((await policy(`trial ${subject} --from cluster`)).out),
    works: async (call: string) => (await policy(`eval ${call} --from cluster`)).code === 0,
  }
}

const withDenial = `${sample('access.txt')}deny mill/hopper -> mill/silo:5432\n`
const dailyReview = 'review policies -A --from cluster --fail-on unapplied'
const verdict = (code: number, word: string, text = '') => ({
  code,
  out: expect.stringMatching(new RegExp(`^${word} `, 'm')),
  text: expect.stringContaining(text),
})

/** Without a record, the review cannot be READY. */
const withoutFault = verdict(3, 'UNKNOWN', 'No traffic was checked. 1 of 3 namespaces')

test('a cluster with the access of the files is OK', async () => {
  expect(await (await mill()).apply()).toMatchObject(verdict(0, 'OK'))
})

test('a Service that leads to another port stops the apply, also if its workload has no pod', async () => {
  const { create, dryRun } = await mill()
  const pod = {
    metadata: { namespace: 'mill', name: 'other', uid: '1' },
    status: { phase: 'Running', podIP: '10.244.0.9' },
  }
  create(JSON.stringify({ apiVersion: 'v1', kind: 'Pod', spec: { containers: [{ name: 'main' }] }, ...pod }))
  create(`
apiVersion: apps/v1
kind: Deployment
metadata: {name: silo, namespace: mill, uid: '2'}
spec:
  replicas: 0
  selector: {matchLabels: {app: silo}}
  template: {metadata: {labels: {app: silo}}, spec: {containers: [{name: main, ports: [{containerPort: 5433}]}]}}
status: {replicas: 0}
---
apiVersion: v1
kind: Service
metadata: {name: silo, namespace: mill}
spec: {selector: {app: silo}, ports: [{port: 5432, targetPort: 5433}]}`)
  expect(await dryRun()).toMatchObject({ code: 2, text: expect.stringContaining('mill/silo:5433') })
})

test('one end of a call differs until the other is applied', async () => {
  const { apply, policy, works } = await mill(`${sample('access.txt')}namespace yard\n`)
  expect(await apply()).toMatchObject(verdict(0, 'OK'))
  await policy('allow mill/report yard/scale:9000 policies')
  const ofMill = () => policy('apply policies -n mill --dry-run --from cluster')
  await apply('-n mill')
  expect(await ofMill()).toMatchObject(verdict(1, 'DIFFERS', 'yard still denies mill/report → yard/scale:9000'))
  await apply('-n yard')
  expect([await ofMill(), await works('mill/report yard/scale:9000')]).toMatchObject([verdict(0, 'OK'), true])
  await policy('allow yard/crane yard/scale:9000 policies')
  expect(await ofMill()).toMatchObject(verdict(0, 'OK'))
})

describe('a first trial', () => {
  test('is never OK, and names the denials that do not apply yet', async () => {
    const { apply } = await mill(withDenial)
    expect(await apply('--trial 7d')).toMatchObject(verdict(0, 'TRIAL', 'Not yet mill/hopper → mill/silo:5432'))
    expect(await apply('--end-trial')).toMatchObject(verdict(0, 'OK'))
  })

  test('stays quiet when a line is allowed', async () => {
    const { apply, policy } = await mill(withDenial)
    await apply('--trial 7d')
    await policy('allow mill/report mill/grinder:8080 policies')
    expect(await apply()).toMatchObject(verdict(0, 'TRIAL'))
    expect(await policy(dailyReview)).toMatchObject(withoutFault)
  })

  test('fails for a later denial, until it is renewed', async () => {
    const { apply, policy, works } = await mill(withDenial)
    await apply('--trial 7d')
    await policy('block mill/report mill/silo policies')
    expect(await apply()).toMatchObject(verdict(1, 'DIFFERS', 'The files forbid mill/report → mill/silo'))
    expect(await works('mill/report mill/silo:5432')).toBe(true)
    expect(await apply('--trial 7d')).toMatchObject(verdict(0, 'TRIAL'))
  })
})

describe('a trial of policy trial', () => {
  test('of a namespace fails, and --end-trial ends it', async () => {
    const { apply, startTrial, dryRun, works, policy } = await mill()
    await apply()
    await startTrial('-A')
    expect(await dryRun()).toMatchObject(verdict(1, 'DIFFERS', 'portolan policy trial -n mill --end'))
    expect(await policy(dailyReview)).toMatchObject(verdict(1, 'NOT READY', 'trial allows every connection of mill'))
    expect(await dryRun('--end-trial')).toMatchObject(verdict(1, 'DIFFERS', 'This ends it'))
    expect(await apply('--end-trial')).toMatchObject(verdict(0, 'OK'))
    expect(await works('mill/hopper mill/silo:5432')).toBe(false)
  })

  test('of a workload is TRIAL, unless it admits a denial', async () => {
    const { apply, startTrial, dryRun, policy } = await mill(withDenial)
    await apply()
    await startTrial('mill/report')
    expect(await dryRun()).toMatchObject(verdict(0, 'TRIAL'))
    expect(await policy(dailyReview)).toMatchObject(withoutFault)
    await startTrial('mill/hopper')
    expect(await policy(dailyReview)).toMatchObject(
      verdict(1, 'NOT READY', 'allows mill/hopper → mill/silo:5432, which'),
    )
    expect(await dryRun()).toMatchObject(verdict(1, 'DIFFERS', 'it passes through the trial of a workload'))
    expect(await apply('--end-trial')).toMatchObject(verdict(0, 'OK'))
  })

  test("that only carries a workload's marks fails", async () => {
    const { apply, create, dryRun } = await mill()
    await apply()
    const [forged] = loadAll(sample('debug.yaml'))
    const until = new Date(Date.now() + 86_400_000).toISOString()
    forged.metadata.labels = { 'portolan.dev/trial': 'mill.deployment.report' }
    forged.metadata.annotations = {
      'portolan.dev/trial-subject': 'mill/Deployment/report',
      'portolan.dev/until': until,
    }
    create(JSON.stringify(forged))
    expect(await dryRun()).toMatchObject(verdict(1, 'DIFFERS'))
  })

  test("in another directory's namespace neither fails nor ends", async () => {
    const { apply, create, startTrial, names } = await mill()
    create(sample('handwritten.yaml').replaceAll('namespace: mill', 'namespace: yard'))
    await startTrial('-n yard')
    expect(await apply('--end-trial')).toMatchObject(verdict(0, 'OK'))
    expect(names()).toContain('yard/00-trial')
  })

  test('goes with a namespace that is opened, whose pods it would isolate', async () => {
    const { apply, startTrial, dryRun, names, git } = await mill()
    git('add', '.')
    git('commit', '-m', 'Close')
    await apply()
    await startTrial('mill/report')
    git('rm', '-r', 'policies')
    git('commit', '-m', 'Open')
    expect(await dryRun()).toMatchObject({ code: 2 })
    await apply('--open mill')
    expect(names()).toEqual([])
  })
})

describe('another policy', () => {
  test('that has left the files fails the daily review while it opens access', async () => {
    const { apply, policy } = await mill('namespace mill\n\nallow mill/report -> 203.0.113.7:443\n')
    await apply()
    await policy('remove mill/report 203.0.113.7:443 policies')
    expect(await policy(dailyReview)).toMatchObject(
      verdict(1, 'NOT READY', 'withdrawn access through NetworkPolicy mill/report'),
    )
    await apply()
    expect(await policy(dailyReview)).toMatchObject(withoutFault)
  })

  test('that cancels the default deny fails, until a review accepts it', async () => {
    const { apply, create, dryRun, policy } = await mill()
    await apply()
    create(sample('debug.yaml'))
    const result = await dryRun()
    expect(result).toMatchObject(verdict(1, 'DIFFERS', 'mill/debug admits'))
    await policy(result.out.match(/portolan policy (review .* --allow .*)/)[1])
    expect(await apply()).toMatchObject(verdict(0, 'OK'))
  })

  test('that an earlier import has left fails once a removed call still passes through it', async () => {
    const { apply, create, policy, policies } = await mill(null)
    writeFileSync(join(policies, 'handwritten.yaml'), sample('handwritten.yaml'))
    create(sample('handwritten.yaml'))
    await policy('import policies')
    // An import of 0.14.0 did not list the policies that it had replaced.
    const marker = join(policies, 'portolan-cluster.txt')
    writeFileSync(marker, readFileSync(marker, 'utf8').replaceAll(/^replaced .*\n/gm, ''))
    expect(await apply()).toMatchObject(verdict(0, 'OK'))
    await policy('remove mill/report mill/silo:5432 policies')
    expect(await apply()).toMatchObject(verdict(1, 'DIFFERS', 'mill/silo admits'))
  })
})

test.each([
  ['a mistyped port', 'allow mill/silo -> mill/grinder:8008', 'grinder:8008'],
  ['a denial that no policy blocks', 'deny yard/crane -> yard/scale', 'nothing here blocks it'],
])('%s is never OK', async (_name, line, cause) => {
  const { apply } = await mill(`${sample('access.txt')}${line}\n`)
  expect(await apply()).toMatchObject(verdict(3, 'UNKNOWN', cause))
})

test('a doubt of the check is the status, and stops no write', async () => {
  const { apply, create, policy } = await mill()
  await apply()
  create(sample('partner.yaml').replace('198.51.100.0/24', 'nonsense'))
  await policy('allow mill/silo mill/grinder:8080 policies')
  expect(await apply()).toMatchObject(verdict(3, 'UNKNOWN', 'mill/partner'))
  expect(await policy('print policies --from cluster')).toMatchObject({ code: 3, out: expect.stringContaining('mill') })
})

describe('a declared call that no line has', () => {
  test('refuses a first closing, and is the first thing in its plan', async () => {
    const { create, dryRun } = await mill()
    create(sample('declared.yaml'))
    const result = await dryRun()
    expect(result).toMatchObject(verdict(2, 'REFUSED', '--trial 7d'))
    expect(result.out).toMatch(/^Cluster .*\nCuts .*\n(?: .*\n)*? +mill\/sifter → yard\/scale:9000\nOpens/)
  })

  test('lets a trial start, and refuses its end until a line decides it', async () => {
    const { create, apply, dryRun, policy } = await mill()
    create(sample('declared.yaml'))
    expect(await apply('--trial 7d')).toMatchObject(verdict(0, 'TRIAL'))
    expect(await dryRun('--end-trial')).toMatchObject(verdict(2, 'REFUSED', 'mill/sifter → yard/scale:9000'))
    await policy('block mill/sifter yard/scale policies --from cluster')
    expect((await dryRun('--end-trial')).text).toContain('mill/sifter → yard/scale:9000, as you decided')
    expect(await apply('--end-trial')).toMatchObject(verdict(0, 'OK'))
  })
})

describe('missing input', () => {
  test('a policy that has become a template is not deleted', async () => {
    const { apply, dryRun, policies } = await mill()
    const path = join(policies, 'partner.yaml')
    writeFileSync(path, sample('partner.yaml'))
    await apply()
    writeFileSync(path, sample('partner.yaml').replace('198.51.100.0/24', '{{ partner }}'))
    renameSync(path, `${path}.j2`)
    expect(await dryRun()).toMatchObject({ code: 2, text: expect.stringContaining('partner.yaml.j2') })
  })

  test("an emptied directory deletes nothing without --open, also beside someone else's default deny", async () => {
    const { apply, create, dryRun, policies, names } = await mill(null)
    const [deny, silo] = sample('handwritten.yaml').split('---\n')
    create(deny)
    writeFileSync(join(policies, 'portolan-cluster.txt'), 'format 1\nowner team\n')
    writeFileSync(join(policies, 'silo.yaml'), silo)
    await apply()
    rmSync(join(policies, 'silo.yaml'))
    expect(await dryRun()).toMatchObject(verdict(2, 'REFUSED', '--open mill'))
    await apply('--open mill')
    expect(names()).toEqual(['mill/default-deny'])
  })
})

test('a directory that Git has never had is refused, with a command that names its owner', async () => {
  const { apply, dryRun, policy, policies, names } = await mill()
  await apply()
  rmSync(policies, { recursive: true })
  const { code, err } = await dryRun('--open mill')
  expect(code).toBe(2)
  await policy(err.match(/portolan policy (init .*) &&/)[1].replaceAll("'", ''))
  await apply('--open mill')
  expect(names()).toEqual([])
})

describe('another writer', () => {
  test('keeps the policy that Kyverno generates out of an import', async () => {
    const { create, policy } = await mill(null)
    create(
      sample('handwritten.yaml').replace('namespace: mill', '$&, labels: {generate.kyverno.io/policy-name: baseline}'),
    )
    const { staying } = JSON.parse((await policy('import policies --from cluster -o json')).out)
    expect(staying).toMatchObject([{ policy: { name: 'default-deny' }, reason: { owner: 'Kyverno policy baseline' } }])
  })

  test("Calico's stored form of a policy is found applied, and is deleted with its file", async () => {
    const { create, dryRun, policies } = await mill(null)
    const spec = { selector: "app == 'silo'", types: ['Ingress'], ingress: [{ action: 'Allow' }] }
    const written = {
      apiVersion: 'projectcalico.org/v3',
      kind: 'NetworkPolicy',
      metadata: { name: 'reports', namespace: 'mill' },
      spec,
    }
    writeFileSync(join(policies, 'portolan-cluster.txt'), 'format 1\nowner team\n')
    writeFileSync(join(policies, 'reports.yaml'), JSON.stringify(written))
    const writesOf = async (flags: string) =>
      JSON.parse((await dryRun(`--no-bridge -o json ${flags}`.trim())).out).steps.flatMap(({ writes }) => writes)
    const [{ object }] = await writesOf('')
    const { namespace, ...inAnnotation } = object.metadata
    const annotations = { 'projectcalico.org/metadata': JSON.stringify(inAnnotation) }
    const metadata = { name: 'default.reports', namespace, annotations }
    create(JSON.stringify({ ...written, apiVersion: 'crd.projectcalico.org/v1', metadata }))
    expect(await writesOf('')).toEqual([])
    rmSync(join(policies, 'reports.yaml'))
    expect(await writesOf('--open mill')).toEqual([
      { verb: 'delete', policy: 'NetworkPolicy.projectcalico.org mill/reports' },
    ])
  })
})
