/** Plays one random sequence of typed lines, commands and other people's policies, and compares each verdict with the oracle. */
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
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { parseAllDocuments } from 'yaml'
import { runWords } from '../../support/run-words'
import { isAllowed, isPod } from './evaluator'
import { callsOf, contradicts, isBroken, type Line, parseLines, type State } from './oracle'
import { type End, type Manifest, objectsOf, randomConnection, randomPolicy, type World, worldOf } from './world'

const stepsOfSequence = 6

/** Returns the first fault, with the steps that led to it. With `comparesCommands`, every command gives its verdict after each step. */
export async function checkSequence(seed: number, comparesCommands: boolean): Promise<string | undefined> {
  const directory = openDirectory(worldOf(seed))
  const steps: string[] = []
  try {
    await directory.run('policy', 'compile', directory.policies)
    for (let step = 0; step < stepsOfSequence; step++) {
      const fault =
        (await takeStep(directory, step, steps)) ??
        (await judgeDirectory(directory)) ??
        (comparesCommands ? await compareCommands(directory, step) : undefined)
      if (fault === undefined) continue
      const { engine, pods } = directory.world
      const labels = pods.map((pod) => `${pod.workload}=${pod.labels.tier}`).join(' ')
      return [`seed ${seed} (${engine}; ${labels})`, ...steps, fault].join('\n')
    }
    return undefined
  } finally {
    rmSync(directory.root, { recursive: true })
  }
}

type Directory = ReturnType<typeof openDirectory>

function openDirectory(world: World) {
  const root = mkdtempSync(join(tmpdir(), 'portolan-typed-'))
  const policies = join(root, 'policies')
  const [access, decisions] = ['access', 'decisions'].map((name) => join(policies, `portolan-${name}.txt`))
  const cluster = join(root, 'cluster.yaml')
  const onlyApplied: Manifest[] = []
  const print = (object: Manifest): string => `---\n${JSON.stringify(object)}\n`
  mkdirSync(policies)
  writeFileSync(cluster, objectsOf(world).map(print).join(''))
  writeFileSync(access, 'format 3\nnamespace shop\nnamespace pay\n')
  writeFileSync(decisions, 'format 3\n')
  const texts = (): readonly (readonly [string, string])[] =>
    readdirSync(policies, { recursive: true, encoding: 'utf8' })
      .filter((name) => /\.(?:yaml|txt)$/.test(name))
      .sort()
      .map((name) => [name, readFileSync(join(policies, name), 'utf8')])
  return {
    world,
    root,
    policies,
    access,
    decisions,
    texts,
    run: (...words: string[]) => runWords([...words, '--from', cluster]),
    addPolicy(policy: Manifest, isInFiles: boolean): void {
      if (!isInFiles) onlyApplied.push(policy)
      appendFileSync(isInFiles ? join(policies, `${policy.metadata.name}.yaml`) : cluster, print(policy))
    },
    state(): State {
      const ofFiles = texts()
        .filter(([name]) => name.endsWith('.yaml'))
        .flatMap(([, text]) => parseAllDocuments(text).map((document) => document.toJS()))
        .filter((object) => object?.spec !== undefined)
      const lines = parseLines([access, decisions].map((path) => readFileSync(path, 'utf8')).join('\n'))
      return { world, lines, policies: [...onlyApplied, ...ofFiles] }
    },
  }
}

async function takeStep(directory: Directory, step: number, steps: string[]): Promise<string | undefined> {
  const { world, policies, run } = directory
  const kind = world.random.pick([
    'allow',
    'allow',
    'block',
    'type allow',
    'type deny',
    'type never',
    'policy',
    'policy',
  ])
  if (kind === 'policy') {
    const policy = randomPolicy(world, step)
    const { namespace } = policy.metadata
    // The files are all the NetworkPolicies of their namespaces, and a cluster-wide policy can be in either place.
    const isInFiles = namespace === undefined ? world.random.chance(0.5) : namespace !== 'lab'
    directory.addPolicy(policy, isInFiles)
    steps.push(`${isInFiles ? 'file' : 'cluster'} ${policy.kind} ${namespace ?? ''} ${JSON.stringify(policy.spec)}`)
    return undefined
  }
  const [client, server] = randomConnection(world.random, kind.endsWith('allow'))
  const isTyped = kind.startsWith('type')
  const verb = kind === 'block' ? 'deny' : kind.replace('type ', '')
  const text = `${verb} ${client} -> ${server}`
  const path = verb === 'never' ? directory.decisions : directory.access
  const untyped = readFileSync(path, 'utf8')
  if (isTyped) appendFileSync(path, `${text}\n`)
  const before = directory.texts()
  const { code, out, err } = await run('policy', ...(isTyped ? ['compile'] : [kind, client, server]), policies)
  steps.push(`${kind} ${client} ${server}: ${code}`)
  const [line] = parseLines(text)
  const isRefused = code === 2 || (code === 1 && /no\s+file\s+was\s+changed/i.test(out))
  if (!isRefused) return judgeStatus(directory.state(), isTyped ? undefined : line, code, out + err)
  if (!isDeepStrictEqual(directory.texts(), before)) return `a refusal has changed the files\n${out}${err}`
  writeFileSync(path, untyped)
  const hasReason = directory.state().lines.some((other) => contradicts(world, line, other))
  return hasReason ? undefined : `false refusal\n${out}${err}`
}

/** Without `named`, the status is about all lines. */
function judgeStatus(state: State, named: Line | undefined, code: number, output: string): string | undefined {
  const claimed = named === undefined ? state.lines : [named]
  if (code === 0) {
    const broken = claimed.find((line) => isBroken(state, line, 'present'))
    return broken && `false OK for ${JSON.stringify(broken)}\n${output}`
  }
  const hasReason = claimed.some(
    (line) => isBroken(state, line, 'possible') || state.lines.some((other) => contradicts(state.world, line, other)),
  )
  return hasReason ? undefined : `false alarm with status ${code}\n${output}`
}

async function judgeDirectory(directory: Directory): Promise<string | undefined> {
  const { code, out, err } = await directory.run('policy', 'compile', directory.policies, '--check')
  return judgeStatus(directory.state(), undefined, code, `compile --check\n${out}${err}`)
}

async function compareCommands(directory: Directory, step: number): Promise<string | undefined> {
  const checked = await directory.run('policy', 'compile', directory.policies, '--check')
  const { lines } = directory.state()
  const line = lines[step % lines.length]
  const fault =
    (await compareDeployments(directory, checked.code)) ??
    (await compareReview(directory, checked.code)) ??
    (line && ((await compareAllow(directory, line, checked.code)) ?? (await compareCall(directory, line))))
  return fault && `${fault}\ncompile --check:\n${checked.out}`
}

async function compareDeployments({ policies, run }: Directory, status: number): Promise<string | undefined> {
  for (const words of [['print'], ['apply', '--dry-run']]) {
    const { code, out, err } = await run('policy', ...words, policies)
    // The status of a dry run is also 1 for the writes that it has not made.
    const namesFault =
      words[0] === 'print'
        ? code !== 0
        : /contradict each other|do not fit the cluster|^(?:Conflict|Unknown) /m.test(out + err)
    if (namesFault !== (status !== 0)) return `${words[0]} disagrees\n${err}`
  }
  return undefined
}

/** The other items of a review are about rules that no line concerns. */
const codesOfLines = [
  'files-conflict',
  'files-unchecked',
  'pattern-denied',
  'connection-admitted',
  'guarantee-violated',
]

async function compareReview({ policies, run }: Directory, status: number): Promise<string | undefined> {
  const { out, err } = await run('policy', 'review', policies, '-A', '-o', 'json')
  if (out === '') return `the review fails\n${err}`
  const review = JSON.parse(out)
  const faults = (review.namespaces ?? [review])
    .flatMap(({ items = [] }) => items)
    .filter(({ code }) => codesOfLines.includes(code))
    // The review also judges the policies that the cluster has today, and this one never gets the files.
    .filter(({ facts }) => !facts.some(({ state }) => state === 'applied'))
  return faults.length > 0 === (status !== 0) ? undefined : `the review disagrees\n${JSON.stringify(faults)}`
}

async function compareAllow(
  { policies, root, run }: Directory,
  line: Line,
  status: number,
): Promise<string | undefined> {
  if (line.verb !== 'allow' || status !== 0) return undefined
  const copy = join(root, 'copy')
  rmSync(copy, { recursive: true, force: true })
  cpSync(policies, copy, { recursive: true })
  const { code, out, err } = await run('policy', 'allow', line.client, `${line.server}:${line.port}`, copy)
  return code === 0 ? undefined : `allow disagrees\n${out}${err}`
}

/** The check has been compared with the evaluator, so a command that agrees with the evaluator agrees with the check. */
async function compareCall(directory: Directory, line: Line): Promise<string | undefined> {
  const { world, policies, run } = directory
  const [call] = callsOf(world, line, 'present')
  if (call === undefined) return undefined
  const wordOf = (end: End): string => (isPod(end) ? `${end.namespace}/deploy/${end.workload}` : end.address)
  const ends = [wordOf(call.client), `${wordOf(call.server)}:${call.port}`]
  const expected = isAllowed(directory.state().policies, call) ? 0 : 1
  for (const command of [['policy', 'eval'], ['explain']]) {
    const { code, out, err } = await run(...command, ...ends, '--from', policies)
    if (code !== expected) return `${[...command, ...ends].join(' ')} disagrees with the evaluator\n${out}${err}`
  }
  return undefined
}
