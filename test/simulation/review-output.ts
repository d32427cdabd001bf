/** The fields of `policy review -o json` that a simulated user reads, and the connections that they name. */
import { endMatcherOf } from './patterns'
import type { Connection, End } from './world'

export type ReviewConnection = {
  readonly id: string
  readonly source: string
  readonly sourceKind: string
  readonly destination: string
  readonly destinationKind: string
  readonly port: number
  readonly protocol: string
}

export type Choice = {
  readonly verb: string
  readonly args: readonly string[]
  readonly effect: { readonly kind: string; readonly [field: string]: unknown }
  readonly risks: readonly { readonly kind: string }[]
  readonly isSuggested: boolean
  /** What its rules admit, mostly as patterns. */
  readonly admits?: readonly string[]
  readonly lines?: Readonly<Record<'added' | 'deleted', readonly string[]>>
}

export type Item = {
  readonly id: string
  readonly code: string
  readonly kind: string
  readonly section: string
  readonly title: string
  readonly takenBy: string | null
  readonly facts: readonly object[]
  readonly evidence: readonly string[]
  readonly choices: readonly Choice[]
  readonly connections: readonly ReviewConnection[]
}

export type Question = {
  readonly title: string
  readonly items: readonly string[]
  readonly clients: readonly string[]
  readonly choices: readonly Choice[]
}

export type Guarantee = { readonly pattern: string; readonly status: string; readonly exceptions: readonly string[] }

export type Wait = { readonly id: string; readonly title: string; readonly owner: string }

export type Review = {
  readonly status: string
  readonly namespaces: readonly {
    readonly namespace: string
    readonly findings: readonly { code: string; hint?: string }[]
  }[]
  /** The items of the started namespaces, each once. */
  readonly items: readonly Item[]
  readonly questions: readonly Question[]
  readonly waiting: readonly Wait[]
  readonly summary: {
    readonly denyPolicies: readonly { readonly pattern: string }[]
    readonly stopping: Record<
      'decided' | 'undecided' | 'ended',
      readonly { client: string; server: string; isUncertain?: true }[]
    >
    readonly denials?: readonly { readonly title: string; readonly result: string }[]
    readonly patterns: {
      readonly guarantees: readonly Guarantee[]
      readonly allowed: readonly { id: string; pattern: string }[]
      readonly groups?: readonly { pods: string }[]
    }
  }
}

export function parseReview(json: string): Review {
  const review = JSON.parse(json)
  const namespaces = review.namespaces.filter(({ status }) => status !== 'not-started')
  const items = new Map(namespaces.flatMap((report) => report.items).map((item) => [item.id, item]))
  return { questions: [], waiting: [], ...review, namespaces, items: [...items.values()] }
}

export const isBlocking = ({ kind }: Item): boolean => ['denied', 'open', 'unseen'].includes(kind)

/** The suggested choice, or else the first. */
export function proposalOf({ choices }: Item | Question): Choice | undefined {
  return choices.find(({ isSuggested }) => isSuggested) ?? choices[0]
}

export function isNamedBy(listed: ReviewConnection, connection: Connection): boolean {
  return listed.port === connection.port && listed.protocol === connection.protocol && hasEnds(listed, connection)
}

export function hasEnds({ source, destination }: ReviewConnection, { client, server }: Connection): boolean {
  return namesEnd(source, client) && namesEnd(destination, server)
}

const groups: Record<string, (end: End) => boolean> = {
  'the nodes': ({ kind }) => kind === 'node',
  'the API server': ({ kind }) => kind === 'api-server',
  'public clients': endMatcherOf('internet', 'calico'),
  'any client': () => true,
  'every pod': ({ kind }) => kind === 'pod',
  'other replicas': ({ kind }) => kind === 'pod',
}

/** Whether the review's name for a client or a server stands for this end. */
export function namesEnd(name: string, end: End): boolean {
  if (name.startsWith('any pod in ')) return name === `any pod in ${end.namespace}`
  if (name.includes(' ') && !(name in groups)) throw new Error(`the simulation does not know the end "${name}"`)
  return (groups[name] ?? endMatcherOf(name, 'calico'))(end)
}
