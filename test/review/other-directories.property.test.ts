/**
 * `policy allow`, `block` and `remove` expand only the plain lines of their ends, and parse only the policies that they judge.
 * They must do the same as in a copy whose other lines are not plain, with and without manifests beside the policies.
 * An independent evaluator must confirm each success, and compiling the whole directory anew must change no further file.
 */
import {
  appendFileSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join, relative } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { fuzzFactor, type Random, randomOf, seedOfRun } from '../random/random'
import { allows, type Pod, parsePolicies } from '../support/plain-network-policy'
import { runWords } from '../support/run-words'

const top = mkdtempSync(join(tmpdir(), 'portolan-other-directories-'))
afterAll(() => rmSync(top, { recursive: true }))

const [compiled, directory] = [join(top, 'compiled'), join(top, 'policies')]
const namespaces = ['far', 'lab', 'pay', 'shop'] as const
const apps = ['api', 'web'] as const
const ports = [8080, 9090] as const

type Call = { readonly client: Pod; readonly server: Pod; readonly port: number }

function randomCall(random: Random): Call {
  const randomPod = (): Pod => {
    const [namespace, name] = [random.pick(namespaces), random.pick(apps)]
    const namespaceLabels = { 'kubernetes.io/metadata.name': namespace }
    return { namespace, kind: 'Deployment', name, labels: { app: name }, port: 0, namespaceLabels }
  }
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
  if (random.chance(0.5)) addManifests()
  await runWords(['policy', 'compile', compiled])
  addStrayFiles(random)
  return calls
}

/** Each workload declares a call to the next namespace, which only the needs of the whole cluster have. */
function addManifests(): void {
  for (const [at, namespace] of namespaces.entries())
    for (const name of apps) {
      const [metadata, labels] = [{ namespace, name }, { app: name }]
      const env = [{ name: 'API_URL', value: `http://api.${namespaces.at(at - 1)}:8080` }]
      const containers = [{ name, image: name, env, ports: ports.map((containerPort) => ({ containerPort })) }]
      const spec = { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: { containers } } }
      const served = { selector: labels, ports: ports.map((port) => ({ name: `http-${port}`, port })) }
      append(
        `apps/${namespace}/${name}.yaml`,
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

/** The field `answered` changes no rule, and makes Portolan expand a line as it does a denial. */
async function run(verb: string, call: Call, expandsAll: boolean) {
  rmSync(directory, { recursive: true, force: true })
  cpSync(compiled, directory, { recursive: true })
  const others = namespaces.filter((name) => ![call.client, call.server].some(({ namespace }) => namespace === name))
  for (const path of expandsAll ? others.map((name) => join(directory, name, 'portolan-access.txt')) : [])
    writeFileSync(path, readFileSync(path, 'utf8').replaceAll(/by=(?:bulk|id)/g, '$& answered=whole'))
  const result = await runWords(['policy', verb, ...wordsOf(call), directory])
  const files = readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((name) => /\.(?:yaml|txt)$/.test(name))
    .map((name) => [name, readFileSync(join(directory, name), 'utf8').replaceAll(' answered=whole', '')] as const)
  return { ...result, files: new Map(files) }
}

async function listOutdatedFiles(root: string): Promise<readonly string[]> {
  const { out } = await runWords(['policy', 'compile', root, '--check', '-o', 'json'])
  return JSON.parse(out).outdated.map((path: string) => relative(root, path))
}

test('a command on one connection has the files and the verdict of the whole directory', async () => {
  const codes = new Set<number>()
  for (let seed = seedOfRun(); seed < seedOfRun() + 12 * fuzzFactor; seed++) {
    const random = randomOf(seed)
    const calls = await writeDirectory(random)
    // The default denies lack the copy of a stray guarantee.
    const outdated = await listOutdatedFiles(compiled)
    for (const verb of ['allow', 'block', 'remove', 'allow', 'block']) {
      const call = (random.chance(0.6) && random.pickFrom(calls)) || randomCall(random)
      const title = `seed ${seed}: ${verb} ${wordsOf(call).join(' ')}`
      const expanded = await run(verb, call, true)
      const result = await run(verb, call, false)
      expect(result, title).toEqual(expanded)
      codes.add(result.code)
      if (result.code !== 0) continue
      expect(outdated, title).toEqual(expect.arrayContaining([...(await listOutdatedFiles(directory))]))
      if (verb === 'remove') continue
      const policies = parsePolicies(
        [...result.files].flatMap(([name, text]) => (name.endsWith('.yaml') && !name.startsWith('apps') ? text : [])),
      )
      expect(allows(policies, call.client, call.server, call.port), title).toBe(verb === 'allow')
    }
  }
  expect(codes).toContain(0)
})
