/** The state of one simulation: its directory, its record so far, and what its user has decided. */
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { dump } from 'js-yaml'
import { parsePolicies } from '../support/plain-network-policy'
import { runWords } from '../support/run-words'
import { type Allows, evaluatorOf, type Policy } from './evaluator'
import { probesOf } from './probes'
import { parseReview, type Review, type ReviewConnection } from './review-output'
import type { Scenario } from './scenario'
import { type Connection, printConnection } from './world'
import { type Attempt, attemptsOn, printFlows } from './world-flows'
import { objectsOf, printObjects } from './world-objects'

/** A broken invariant. Shrinking keeps its `kind`. */
export class Violation extends Error {
  readonly kind: string

  constructor(kind: string, detail: string) {
    super(detail)
    this.kind = kind
  }
}

/** Throws a violation if there is a counterexample to the claim. */
export function refute(kind: string, claim: string, counterexample: Connection | undefined): void {
  if (counterexample) throw new Violation(kind, `${claim}: ${printConnection(counterexample)}`)
}

export const inputs = ['--flows', './flows.jsonl', '--from', './objects.json']

export class Session {
  readonly world: Scenario
  readonly root: string
  /** The commands and events so far, for the report of a failure. */
  readonly log: string[] = []
  readonly attempts: Attempt[] = []
  day = -1
  probes: readonly Connection[] = []
  applied: readonly Policy[] = []
  /** The latest review of the whole directory. */
  review: Review
  /** The connections that the user has blocked, and has not allowed or accepted since. */
  denied: readonly ReviewConnection[] = []
  /** Each tests for connections that the user has given up, which READY therefore does not promise. */
  readonly givenUp: ((connection: Connection) => boolean)[] = []
  /** The value of `--since`, once the user has followed a hint to pass it. */
  since: string | undefined
  /** Set once the user has upgraded the network plugin in order to enforce a guarantee. */
  hasDenyRules = false
  /** Set once the files have the line `namespace *`. */
  closesNewNamespaces = false

  private readonly parsed = new Map<string, Policy[]>()

  constructor(world: Scenario, root: string) {
    this.world = world
    this.root = root
    mkdirSync(this.path('policies'), { recursive: true })
    this.writePolicies('policies', world.policies)
    this.pass(world.days)
  }

  /** The flags that give a review its record and its objects. */
  get inputs(): string[] {
    return this.since === undefined ? inputs : [...inputs, '--since', this.since]
  }

  path(file: string): string {
    return join(this.root, file)
  }

  write(file: string, text: string): void {
    mkdirSync(dirname(this.path(file)), { recursive: true })
    writeFileSync(this.path(file), text)
  }

  read(file: string): string {
    return readFileSync(this.path(file), 'utf8')
  }

  writePolicies(directory: string, policies: readonly Policy[]): void {
    for (const policy of policies) {
      const { namespace, name } = policy.metadata
      this.write(`${directory}/${namespace}/${name}.yaml`, dump(JSON.parse(JSON.stringify(policy))))
    }
  }

  files(directory = 'policies'): { name: string; text: string }[] {
    return readdirSync(this.path(directory), { recursive: true, encoding: 'utf8' })
      .filter((name) => /\.(?:yaml|txt)$/.test(name))
      .sort()
      .map((name) => ({ name, text: this.read(`${directory}/${name}`) }))
  }

  editDecisions(edit: (text: string) => string): void {
    for (const { name, text } of this.files())
      if (/portolan-(?:decisions|access)\.txt$/.test(name)) this.write(`policies/${name}`, edit(text))
  }

  policies(directory = 'policies'): Policy[] {
    const texts = this.files(directory).flatMap(({ name, text }) => (name.endsWith('.yaml') ? text : []))
    for (const text of texts) if (!this.parsed.has(text)) this.parsed.set(text, parsePolicies([text]))
    return texts.flatMap((text) => this.parsed.get(text)).filter(({ kind }) => kind.endsWith('Policy'))
  }

  /** The verdicts of the files on disk. */
  access(directory = 'policies'): Allows {
    return evaluatorOf(this.world.platform, this.policies(directory))
  }

  /** The verdicts of the files together with the default denies, which the first decision writes. */
  closedAccess(policies = this.policies()): Allows {
    const denies = Object.keys(this.world.namespaces)
      .filter((name) => name !== 'kube-system')
      .map(defaultDenyOf)
    return evaluatorOf(this.world.platform, [...policies, ...denies])
  }

  /** The verdicts that the latest review speaks of: with each default deny that it says it assumes. */
  reviewedAccess(): Allows {
    const assuming = this.review.namespaces.filter(({ findings }) =>
      findings.some(({ code }) => code === 'review.default-deny-assumed'),
    )
    return evaluatorOf(this.world.platform, [
      ...this.policies(),
      ...assuming.map(({ namespace }) => defaultDenyOf(namespace)),
    ])
  }

  /** Records further days under the applied policies. */
  pass(days: number): void {
    const allows = evaluatorOf(this.world.platform, this.applied)
    for (let passed = 0; passed < days; passed++) this.attempts.push(...attemptsOn(this.world, ++this.day, allows))
    this.probes = probesOf(this.world, this.day, this.attempts)
    this.write('flows.jsonl', printFlows(this.attempts))
    this.write('objects.json', printObjects([...objectsOf(this.world, this.day, this.hasDenyRules), ...this.applied]))
    this.log.push(`# The record ends on day ${this.day}, and ${this.applied.length} policies are applied.`)
  }

  /** Runs a command, in which a word that starts with `./` is a path in the directory. */
  async run(...words: string[]): Promise<{ code: number; out: string; err: string }> {
    const result = await runWords(words.map((word) => (word.startsWith('./') ? this.path(word) : word)))
    const quoted = words.map((word) => (/[ *]/.test(word) ? `'${word}'` : word))
    this.log.push(`portolan ${quoted.join(' ')}  # status ${result.code}`)
    if (result.code > 3) throw new Violation('internal-error', result.err)
    return result
  }

  /** Reviews the directory with these decisions. Returns the error message if they are refused. */
  async decide(...args: string[]): Promise<string | undefined> {
    const before = JSON.stringify(this.files())
    const { code, out, err } = await this.run(
      'policy',
      'review',
      './policies',
      '-A',
      '--start',
      'all',
      ...this.inputs,
      '-o',
      'json',
      ...args,
    )
    if (code !== 2) {
      this.review = parseReview(out)
      return undefined
    }
    if (JSON.stringify(this.files()) !== before) throw new Violation('refusal-writes', err)
    return err
  }

  /** Restores the files and the expectations after an action that gives up no connection. */
  async undoAfter<Result>(action: () => Promise<Result>): Promise<Result> {
    const { review, denied } = this
    const files = this.files()
    const result = await action()
    rmSync(this.path('policies'), { recursive: true })
    mkdirSync(this.path('policies'))
    for (const { name, text } of files) this.write(`policies/${name}`, text)
    Object.assign(this, { review, denied })
    this.log.push('# The last decision is undone.')
    return result
  }

  async refresh(): Promise<void> {
    const refusal = await this.decide()
    if (refusal !== undefined) throw new Violation('review-refused', refusal)
  }
}

export function defaultDenyOf(namespace: string): Policy {
  return {
    apiVersion: 'networking.k8s.io/v1',
    kind: 'NetworkPolicy',
    metadata: { namespace, name: 'deny-all' },
    spec: { podSelector: {}, policyTypes: ['Ingress', 'Egress'] },
  }
}
