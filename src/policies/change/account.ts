/** What became of each file and object that a change edits. A change affects no access only if none is left over. */

/** Each cause belongs to one outcome. */
export const outcomesOfCauses = {
  /** A policy, a workload, or an object that can declare a connection. */
  object: 'evaluated',
  /** A deployer, or an input of a renderer, whose objects have entries of their own. */
  rendered: 'evaluated',
  decisions: 'evaluated',
  'same-objects': 'harmless',
  'harmless-kind': 'harmless',
  'harmless-fields': 'harmless',
  'not-deployed': 'harmless',
  'other-namespace': 'harmless',
  /** It has an item or a warning as a source that was not read. */
  'unread-source': 'not-understood',
  'other-deployment': 'not-understood',
  template: 'not-understood',
  'unread-file': 'not-understood',
  settings: 'not-understood',
  'deployer-fields': 'not-understood',
  'foreign-source': 'not-understood',
  'deployed-apart': 'not-understood',
  'same-chart-version': 'not-understood',
  'forbidden-kind': 'not-understood',
  'fewer-requests': 'not-understood',
  'may-create-pods': 'not-understood',
  'unevaluated-object': 'not-understood',
  'no-pods-or-ports': 'not-understood',
  'pods-have-rules': 'not-understood',
  'pod-annotations': 'not-understood',
} as const

export type AccountCause = keyof typeof outcomesOfCauses

export type AccountEntry = {
  /** Relative to the repository. For an object that a patch changes, this file can be the same on both sides. */
  readonly file: string
  /** Null if the entry is about the file as a whole. */
  readonly object: string | null
  readonly outcome: (typeof outcomesOfCauses)[AccountCause]
  readonly cause: AccountCause
  /** The changed fields or the deployers that the cause is about. */
  readonly details: readonly string[]
  /** The namespaces in which something that was not understood can take effect. It is empty if they are unknown, or if the entry stops no change. */
  readonly namespaces: readonly string[]
  /** An acceptance covers only this version. */
  readonly digest: string
}

export type AccountVerdict = Pick<AccountEntry, 'cause'> & Partial<Pick<AccountEntry, 'details' | 'namespaces'>>

export function accountEntry(
  subject: Pick<AccountEntry, 'file' | 'object' | 'digest'>,
  { cause, details = [], namespaces = [] }: AccountVerdict,
): AccountEntry {
  return { ...subject, outcome: outcomesOfCauses[cause], cause, details, namespaces }
}

export function isLeftOver({ outcome }: AccountEntry): boolean {
  return outcome === 'not-understood'
}

/** Nothing suggests that such an object needs a new rule, so the review names it and does not stop. */
export function isOnlyNamed({ cause }: AccountEntry): boolean {
  return cause === 'no-pods-or-ports' || cause === 'pods-have-rules' || cause === 'pod-annotations'
}

/** Without a record, nothing shows that a policy or a workload which was left out is for another cluster. */
export function needsRecord({ cause }: AccountEntry): boolean {
  return cause === 'other-deployment' || cause === 'template'
}
