/**
 * `policy allow`, `block` and `remove` expand only the plain lines of their ends, and parse only the policies that they judge.
 * They must do the same as in a copy in which they read everything, with and without manifests beside the policies.
 * The review of all namespaces must write the same rules for the same pattern, and give a recorded call the same verdict.
 * So must `policy eval`, `policy reach` and `explain`.
 * An independent evaluator must confirm each success, and compiling the whole directory anew must change no further file.
 */
import {
  appendFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join, relative } from 'node:path'
import { loadAll } from 'js-yaml'
import { afterAll, expect, test } from 'vitest'
import { undefinedOnError } from '#base/failure'
import { recordOf } from '#base/json'
import type { CapturedOutput } from '#cli/capture'
import { commandOfAction } from '#cli/policy/lines-command'
import { readKnownObjects } from '#cli/policy/read-known-objects'
import { settingOfDirectory } from '#cli/policy/run-lines'
import type { LinesReport } from '#policies/source/lines-report'
import type { ClusterOutput } from '#query/review/printed-result'
import { openEntryDirectory } from '#sources/policies/open-entry-directory'
import { fuzzFactor, type Random, randomOf, seedOfRun } from '../random/random'
import { allows, type Pod, parsePolicies } from '../support/plain-network-policy'
import { quietIo, runWords } from '../support/run-words'
import { runsEveryVariant } from '../support/variants'

const top = mkdtempSync(join(tmpdir(), 'portolan-other-directories-'))
afterAll(() => rmSync(top, { recursive: true }))

const [compiled, directory] = [join(top, 'compiled'), join(top, 'policies')]
const [manifests, flows] = [join(top, 'apps'), join(top, 'flows.jsonl')]
const namespaces = ['far', 'lab', 'pay', 'shop'] as const
const apps = ['api', 'web'] as const
const ports = [8080, 9090] as const

type Files = ReadonlyMap<string, string>
type Call = { readonly client: Pod; readonly server: Pod; readonly port: number }

function podOf(namespace: string, name: string): Pod {
  const namespaceLabels = { 'kubernetes.io/metadata.name': namespace }
  return { namespace, kind: 'Deployment', name, labels: { app: name }, port: 0, namespaceLabels }
}

function randomCall(random: Random): Call {
  const randomPod = (): Pod => podOf(random.pick(namespaces), random.pick(apps))
  const [client, server] = [randomPod(), randomPod()]
  return nameOf(client) === nameOf(server) ? randomCall(random) : { client, server, port: random.pick(ports) }
}

const nameOf = ({ namespace, name }: Pod): string => `${namespace}/${name}`
const wordsOf = ({ client, server, port }: Call): readonly string[] => [nameOf(client), `${nameOf(server)}:${port}`]

function append(path: string, ...lines: readonly string[]): void {
  mkdirSync(dirname(join(compiled, path)), { recursive: true })
  appendFileSync(join(compiled, path), `${lines.join('\n')}\n`)
}

/** Returns the calls that have a line. */
async function writeDirectory(random: Random): Promise<readonly Call[]> {
  rmSync(compiled, { recursive: true, force: true })
  mkdirSync(join(compiled, '.git'), { recursive: true })
  const workloads = namespaces.flatMap((name) => apps.map((app) => `workload ${name}/${app} Deployment app=${app}`))
  const platform = 'platform | kind=NetworkPolicy dns=kube-system/k8s-app=kube-dns'
  for (const name of namespaces)
    append(`${name}/portolan-access.txt`, 'format 3', platform, `namespace ${name}`, ...workloads)
  const drawn = Array.from({ length: 14 }, () => randomCall(random))
  const calls = [...new Map(drawn.map((call) => [wordsOf(call).join(), call])).values()]
  for (const call of calls) {
    const [verb, fields] = random.pick([
      ['allow', 'by=bulk'],
      ['allow', 'by=bulk'],
      ['allow', 'by=id'],
      ['allow', 'by=answer'],
      ['wait', 'owner=team'],
      ['deny', ''],
    ])
    for (const name of new Set([call.client.namespace, call.server.namespace]))
      append(`${name}/portolan-access.txt`, `${verb} ${wordsOf(call).join(' -> ')} | ${fields} date=2027-01-04`)
  }
  if (random.chance(0.3))
    for (const name of namespaces) append(`${name}/portolan-access.txt`, 'allow lab/web -> *:9100')
  if (random.chance(0.5)) cpSync(manifests, join(compiled, 'apps'), { recursive: true })
  await runWords(['policy', 'compile', compiled])
  addStrayFiles(random)
  return calls
}

/** Each workload declares a call to the next namespace, which only the needs of the whole cluster have. */
function writeManifests(): void {
  for (const [at, namespace] of namespaces.entries())
    for (const name of apps) {
      const [metadata, labels] = [{ namespace, name }, { app: name }]
      const env = [{ name: 'API_URL', value: `http://api.${namespaces.at(at - 1)}:8080` }]
      const containers = [{ name, image: name, env, ports: ports.map((containerPort) => ({ containerPort })) }]
      const spec = { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: { containers } } }
      const served = { selector: labels, ports: ports.map((port) => ({ name: `http-${port}`, port })) }
      append(
        relative(compiled, join(manifests, namespace, `${name}.yaml`)),
        JSON.stringify({ apiVersion: 'apps/v1', kind: 'Deployment', metadata, spec }),
        '---',
        JSON.stringify({ apiVersion: 'v1', kind: 'Service', metadata, spec: served }),
      )
    }
}

/** A guarantee and a handwritten policy can be in the directory of any namespace. */
function addStrayFiles(random: Random): void {
  const { client, server } = randomCall(random)
  if (random.chance(0.4))
    append(`${random.pick(namespaces)}/portolan-decisions.txt`, `never ${client.namespace}/* -> ${nameOf(server)}`)
  for (const namespace of random.some(namespaces, 3)) {
    const spec = { podSelector: {}, policyTypes: ['Ingress', 'Egress'], ingress: [{}], egress: [{}] }
    const policy = {
      apiVersion: 'networking.k8s.io/v1',
      kind: 'NetworkPolicy',
      metadata: { namespace, name: 'open' },
      spec,
    }
    if (random.chance(0.4)) append(`${random.pick(namespaces)}/open-${namespace}.yaml`, JSON.stringify(policy))
  }
}

/** A policy with a backslash, even in a comment, is parsed at once. */
const backslash = '# \\\n'

/**
 * The field `answered` changes no rule, and makes Portolan expand a line as it does a denial.
 * The objects of `--from` are read whole.
 */
async function run(verb: string, call: Call, readsAll: boolean) {
  rmSync(directory, { recursive: true, force: true })
  cpSync(compiled, directory, { recursive: true })
  const others = namespaces.filter((name) => ![call.client, call.server].some(({ namespace }) => namespace === name))
  for (const folder of readsAll ? others.map((name) => join(directory, name)) : []) {
    const path = join(folder, 'portolan-access.txt')
    writeFileSync(path, readFileSync(path, 'utf8').replaceAll(/by=(?:bulk|id)/g, '$& answered=whole'))
    for (const name of readdirSync(folder).filter((one) => one.endsWith('networkpolicy.yaml')))
      appendFileSync(join(folder, name), backslash)
  }
  const objects = readsAll && existsSync(join(directory, 'apps')) ? ['--from', directory] : []
  const result = await runWords(['policy', verb, ...wordsOf(call), directory, ...objects])
  return { ...result, files: readFiles() }
}

/** Returns the verdict of a command whose objects are not narrowed to its ends, so that the engine has the policies of all namespaces. */
async function judgeAmongAll(verb: 'allow' | 'block' | 'remove', call: Call) {
  const { store, namespaces: found } = await openEntryDirectory(compiled, {})
  const objects = await readKnownObjects(quietIo, { directory, manifests: undefined }, { from: [manifests] }, false)
  const [client = '', server = ''] = wordsOf(call)
  const command = commandOfAction({ kind: verb, connection: [client, server] }, {})
  const workspace = new Map(found.map((name) => [name, store.filesOf(name)]))
  const result = undefinedOnError(() => command(workspace, { ...settingOfDirectory(directory), objects }))
  return result && summarize(result.report)
}

/** Both results are undefined if the command is refused. */
async function judgeAmongEnds(verb: string, call: Call) {
  rmSync(directory, { recursive: true, force: true })
  cpSync(compiled, directory, { recursive: true })
  const { code, out } = await runWords(['policy', verb, ...wordsOf(call), directory, '--from', manifests, '-o', 'json'])
  return code === 2 ? undefined : summarize(JSON.parse(out))
}

function summarize({ status, addedLines, removedLines, conflicts, warnings }: LinesReport) {
  return { status, addedLines, removedLines, findings: [...conflicts, ...warnings].map(({ kind }) => kind) }
}

function readFiles(root = directory): Files {
  const files = readdirSync(root, { recursive: true, encoding: 'utf8' })
    .filter((name) => /\.(?:yaml|txt)$/.test(name))
    .map((name) => [name, readFileSync(join(root, name), 'utf8')] as const)
  return new Map(files.map(([name, text]) => [name, text.replaceAll(' answered=whole', '').replace(backslash, '')]))
}

function review(...flags: readonly string[]): Promise<CapturedOutput> {
  return runWords(['policy', 'review', directory, '-A', ...flags, '-o', 'json'])
}

/** Returns the files that the review writes for the same pattern, unless it refuses that. It has no `--block`, whose rules are those of `--remove`. */
async function decideInReview(verb: string, call: Call): Promise<Files | undefined> {
  rmSync(directory, { recursive: true, force: true })
  cpSync(compiled, directory, { recursive: true })
  const objects = existsSync(join(directory, 'apps')) ? [] : ['--from', manifests]
  const { code } = await review(...objects, verb === 'allow' ? '--allow' : '--remove', wordsOf(call).join(' -> '))
  return code === 2 ? undefined : readFiles()
}

/** The review leaves out the rule at an end that a handwritten policy admits already. */
function expectSameRules(ofCommand: Files, ofReview: Files, title: string): void {
  expect(allowedCallsIn(ofCommand), title).toEqual(allowedCallsIn(ofReview))
  const hasHandwritten = [...ofCommand.keys()].some((name) => name.includes('open-'))
  if (!hasHandwritten) expect(specsIn(ofCommand), title).toEqual(specsIn(ofReview))
}

/** Evaluates every call between two workloads, with an evaluator that shares no code with Portolan. */
function allowedCallsIn(files: Files): readonly string[] {
  const policies = parsePolicies(
    [...files].flatMap(([name, text]) => (name.endsWith('.yaml') && !name.startsWith('apps') ? text : [])),
  )
  const pods = namespaces.flatMap((namespace) => apps.map((name) => podOf(namespace, name)))
  return pods
    .flatMap((client) => pods.flatMap((server) => ports.map((port) => ({ client, server, port }))))
    .filter(({ client, server, port }) => allows(policies, client, server, port))
    .map((call) => wordsOf(call).join(' '))
}

/** The review also stores dates, the ports of workloads, and a pattern that a line has already. None of that changes a spec. */
function specsIn(files: Files): ReadonlyMap<string, readonly unknown[]> {
  const specsOf = (text: string): readonly unknown[] => loadAll(text).map((document) => recordOf(document).spec)
  return new Map([...files].flatMap(([name, text]) => (name.endsWith('.yaml') ? [[name, specsOf(text)]] : [])))
}

/** True if the review of the directory, with a record of only this call, finds that the policies deny it. */
async function isDeniedInReview({ client, server, port }: Call): Promise<boolean> {
  const endOf = ({ namespace, name, kind, labels }: Pod, address: string, port: number): object => ({
    kind: 'pod',
    namespace,
    name: `${name}-0`,
    address,
    workload: { kind, name },
    labels,
    port,
  })
  const time = new Date().toISOString()
  const [pod, peer] = [endOf(client, '10.244.0.2', 0), endOf(server, '10.244.0.3', port)]
  const flow = {
    firstSeen: time,
    lastSeen: time,
    hits: 1,
    protocol: 'TCP',
    decision: 'ALLOW',
    direction: 'EGRESS',
    pod,
    peer,
  }
  writeFileSync(flows, `${JSON.stringify(flow)}\n`)
  const { out } = await review('--flows', flows, '--from', manifests)
  const { namespaces: reviewed, summary }: ClusterOutput = JSON.parse(out)
  const [source, destination] = [client, server].map(({ namespace, kind, name }) => `${namespace}/${kind}/${name}`)
  const lacksRule = reviewed
    .flatMap(({ items }) => items.flatMap(({ kind, connections }) => (kind === 'denied' ? connections : [])))
    .some((one) => one.source === source && one.destination === destination && one.port === port)
  const title = `${nameOf(client)} → ${nameOf(server)}:${port}`
  return lacksRule || summary.denials.some((denial) => denial.title === title && denial.result === 'fails')
}

/** Returns whether `policy eval`, `policy reach` and `explain` find that the call works. */
async function askAbout(call: Call): Promise<readonly boolean[]> {
  const [client = '', server = ''] = wordsOf(call)
  const inputs = ['--from', manifests, ...namespaces.flatMap((name) => ['--from', join(directory, name)])]
  const questions = [
    ['policy', 'eval', client.replace('/', '/deployment/'), server.replace('/', '/deployment/')],
    ['policy', 'reach', `${client} -> ${server}`],
    ['explain', client, server],
  ]
  const results: boolean[] = []
  for (const words of questions) results.push((await runWords([...words, ...inputs])).code === 0)
  return results
}

async function listOutdatedFiles(root: string): Promise<readonly string[]> {
  const { out } = await runWords(['policy', 'compile', root, '--check', '-o', 'json'])
  return JSON.parse(out).outdated.map((path: string) => relative(root, path))
}

test('a command on one connection has the files and the verdict of the whole directory', async () => {
  const codes = new Set<number>()
  writeManifests()
  for (let seed = seedOfRun(); seed < seedOfRun() + (runsEveryVariant ? 12 : 5) * fuzzFactor; seed++) {
    const random = randomOf(seed)
    const calls = await writeDirectory(random)
    // The default denies lack the copy of a stray guarantee.
    const outdated = await listOutdatedFiles(compiled)
    for (const verb of ['allow', 'block', 'remove', 'allow', 'block'] as const) {
      const call = (random.chance(0.6) && random.pickFrom(calls)) || randomCall(random)
      const title = `seed ${seed}: ${verb} ${wordsOf(call).join(' ')}`
      const ofReview = await decideInReview(verb, call)
      expect(await judgeAmongEnds(verb, call), title).toEqual(await judgeAmongAll(verb, call))
      const expanded = await run(verb, call, true)
      const result = await run(verb, call, false)
      expect(result, title).toEqual(expanded)
      codes.add(result.code)
      if (verb === 'allow') expect(result.code === 2, `${title}: ${result.err}`).toBe(ofReview === undefined)
      if (ofReview !== undefined) expectSameRules(result.files, ofReview, title)
      if (result.code !== 0) continue
      expect(outdated, title).toEqual(expect.arrayContaining([...(await listOutdatedFiles(directory))]))
      const isAllowed = allowedCallsIn(result.files).includes(wordsOf(call).join(' '))
      if (verb !== 'remove') expect(isAllowed, title).toBe(verb === 'allow')
      if (verb === 'block') {
        const kept = allowedCallsIn(readFiles(compiled)).filter((one) => one !== wordsOf(call).join(' '))
        expect(allowedCallsIn(result.files), title).toEqual(kept)
      }
      expect(await isDeniedInReview(call), title).toBe(!isAllowed)
      expect(await askAbout(call), title).toEqual([isAllowed, isAllowed, isAllowed])
    }
  }
  expect(codes).toContain(0)
})
