/** Copies the decisions about a namespace into an annotation of its default deny, so that they reach the cluster with the policies. */

import { utf8ToBytes } from '@noble/hashes/utils.js'
import { isGlob, matchesGlob } from '#base/glob'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { pluralize } from '#base/text'
import { badRequest } from '#diagnosis/context/query-error'
import type { Cluster } from '#objects/model/cluster'
import type { Meta } from '#objects/model/meta'
import { decisionsAnnotation } from '#objects/model/policy-kinds'
import type { AccessEnd, AccessSet } from '#policies/access/access'
import type { LineSide } from '#policies/access/access-line'
import type { ParsedFiles } from '#policies/files/policy-files'
import { podEndsOf } from '#policies/patterns/pattern'
import { isWithinPattern } from '#policies/patterns/pattern-scope'
import { defaultDenyLabel, defaultDenyName } from '#policies/reconcile/own-policies'
import type { PodInventory } from '#policies/record/select-pods'
import { closedCluster } from '#policies/store/closed-cluster'
import { connectsTo, hasEndIn, maxCopyBytes } from '#policies/store/copied-decisions'
import { printCopyParts, writtenCopyOf } from '#policies/store/copy-parts'
import { homeFileOf, parseDecisionsOf } from '#policies/store/decision-store'
import type { Decision, Decisions, Denial } from '#policies/store/decisions'
import { printDecision, printGroupLine, printPatternDecision, printWait } from '#policies/store/decisions-text'
import type { PatternTest } from '#policies/store/exceptions'
import { asAllowedPattern, exceptionsAmong } from '#policies/store/exceptions'
import type { StatedPattern } from '#policies/store/pattern-decisions'
import { contextOfStore, isWithinByNames, relateToPattern } from '#policies/store/relate-ends'
import { acceptanceOfSpared, setDenialsOf, sparedLinesOf, storedSetOf } from '#policies/store/spared-lines'
import type { NamespaceInput, Workspace } from '#policies/store/workspace'
import { parseInput, storeOf } from '#policies/store/workspace'

/** The copy must be the same with and without the cluster's workloads. Only the lines of an earlier release need them. */
export type Copying = {
  readonly decisions: Decisions
  readonly workspace: Workspace
  readonly inventory?: PodInventory
  /** Returns the selectors of a denied set that has no line. */
  readonly findSet?: (denial: Denial) => AccessSet | undefined
}

export type Copy = {
  /** The lines that concern a namespace, sorted and without their reasons. It is empty if there is none. */
  readonly text: string
  /** The number of lines that do not fit. */
  readonly omitted: number
  /** Set if a denial or a guarantee is among them, which then raises no alert. */
  readonly lacksDenial: boolean
}

/** The copy of 0.13.0 has every allowed pattern of the namespace. That of 0.11.0 also has each guarantee that includes it. */
type CopyForm = 'present' | '0.13.0' | '0.11.0'

/** Returns the copy that a carrier should have. The copy of an earlier release stays until a decision changes it. */
export function wantedCopyOf(copying: Copying, namespace: string, input: NamespaceInput, written: string): Copy {
  const copy = copyOf(copying, namespace, input)
  const isWritten = (form: CopyForm): boolean => hasSameLines(written, copyOf(copying, namespace, input, form).text)
  const isOlder = written !== '' && !hasSameLines(written, copy.text) && (isWritten('0.13.0') || isWritten('0.11.0'))
  return isOlder ? { ...copy, text: written } : copy
}

/** Returns the copy for a namespace. A declined offer is left out, because it changes nothing in a cluster. */
export function copyOf(copying: Copying, namespace: string, input: NamespaceInput, form: CopyForm = 'present'): Copy {
  const { all, byId, patterns, waits, groups } = copying.decisions
  const ownPatterns = patterns.filter(
    (stated) =>
      stated.verb !== 'except' &&
      !isUnexcepted(copying, stated) &&
      hasEndIn(stated.pattern, namespace) &&
      (form === '0.11.0' || !isWatchedElsewhere(copying, stated, namespace)),
  )
  const guarantees = ownPatterns.filter(({ verb }) => verb === 'deny')
  const exceptions = guarantees.flatMap((guarantee) => copiedExceptionsTo(copying, guarantee))
  const ownIds = new Set(parseDecisionsOf(homeFileOf(input)).decisions.map(({ id }) => id))
  // Namespaces can share a file, and only its description says what an acceptance is about.
  const concerns = ({ id, subject }: Pick<Decision, 'id' | 'subject'>): boolean =>
    typeof subject === 'string'
      ? subject.split(/[^a-z\d-]+/).includes(namespace) || (ownIds.has(id) && !subject.includes('/'))
      : connectsTo(subject, namespace)
  // Each copy with --start all judges the open namespaces by itself, so that no other team can silence it.
  const isClusterWide = (decision: Decision): boolean => ownIds.has(closedCluster.id) && acceptsOpenNamespace(decision)
  const decided = [
    // Two files can disagree about an id, and one file may not.
    ...all
      .filter(({ isDecline }) => !isDecline)
      .filter(
        (decision) => (concerns(decision) || isClusterWide(decision)) && byId.get(decision.id)?.verb === decision.verb,
      )
      .map((decision) => printDecision({ ...decision, date: undefined, reason: undefined })),
    // A merge can bring back the line of a wait that a denial has answered.
    ...waits
      .filter((wait) => concerns(wait) && byId.get(wait.id)?.verb !== 'deny')
      .map((wait) => printWait({ ...wait, reason: undefined })),
  ]
  const spared = setDenialsOf(copying.decisions)
    .filter((denial) => connectsTo(denial, namespace))
    .flatMap((denial) => sparedLinesOf(copying.decisions, denial, copying.findSet))
    .map((set) => printDecision(acceptanceOfSpared(set)))
  if (guarantees.length + decided.length === 0) return { text: '', omitted: 0, lacksDenial: false }
  const needed = ownPatterns.filter((one) => form !== 'present' || one.verb === 'deny' || mayBeSpared(copying, one))
  // The ids and the ends of the other lines depend on these.
  const stated = [
    ...[...needed, ...exceptions].map(printWithoutReason),
    ...groups
      .filter((group) => matchesGlob(group.namespace, namespace))
      .map((group) => printGroupLine(group, undefined)),
  ]
  return fitLines([...stated, ...spared], decided)
}

/** Any other allowed pattern changes no alert. In the copy, it would make the merge of an `allow` and a `block` outdate the annotation. */
function mayBeSpared({ decisions, workspace }: Copying, { pattern }: StatedPattern): boolean {
  const context = contextOfStore(storeOf(workspace))
  const meets = (ends: readonly AccessEnd[], side: LineSide): boolean =>
    ends.some((end) => relateToPattern(context, end, pattern[side], side) !== 'apart')
  return setDenialsOf(decisions).some((denial) => {
    const set = storedSetOf(decisions, denial)
    return set === undefined || (meets(set.clients, 'client') && meets(set.servers, 'server'))
  })
}

/**
 * True for a guarantee that includes this namespace only through a wildcard, and that names another whose default deny carries it.
 * Each of its connections has an end there, so that copy raises every alert.
 */
function isWatchedElsewhere(
  { workspace, decisions }: Copying,
  { verb, pattern }: StatedPattern,
  namespace: string,
): boolean {
  const named = podEndsOf(pattern).flatMap((end) => (isGlob(end.namespace) ? [] : end.namespace))
  const hasCarrier = (name: string): boolean => {
    const input = workspace.get(name)
    return input === undefined
      ? decisions.access.namespaces.includes(name)
      : carrierOf(parseInput(name, input), name) !== undefined
  }
  return verb === 'deny' && !named.includes(namespace) && named.some(hasCarrier)
}

function copiedExceptionsTo(
  { decisions: { patterns }, workspace, inventory }: Copying,
  guarantee: StatedPattern,
): readonly StatedPattern[] {
  const byNames: PatternTest = (inner, outer) => isWithinByNames(contextOfStore(storeOf(workspace)), inner, outer)
  const isWithin: PatternTest =
    inventory === undefined ? byNames : (inner, outer) => isWithinPattern(inventory, inner, outer)
  return exceptionsAmong(patterns, guarantee, isWithin).map((one) => asAllowedPattern(patterns, one, byNames))
}

/** In a copy, an allowed pattern is an exception to each wider guarantee. So it has none that the decisions have not made one. */
function isUnexcepted(copying: Copying, stated: StatedPattern): boolean {
  if (stated.verb !== 'allow' || stated.isException) return false
  const context = contextOfStore(storeOf(copying.workspace))
  return copying.decisions.patterns.some(
    (guarantee) =>
      guarantee.verb === 'deny' &&
      isWithinByNames(context, stated.pattern, guarantee.pattern) &&
      !copiedExceptionsTo(copying, guarantee).includes(stated),
  )
}

/** Returns a copy with all of `required`, and with as many `others` as fit, denials first. It is empty if not even those fit. */
function fitLines(required: readonly string[], others: readonly string[]): Copy {
  // Helm and Flux would expand these characters in a description.
  const escaped = (lines: readonly string[]): readonly string[] =>
    [...new Set(lines)].sort().map((line) => `${line.replaceAll(/[{$](?=\{)/g, '$& ')}\n`)
  const isDenial = (line: string): boolean => line.startsWith('deny ')
  const [first, denials] = [escaped(required), escaped(others.filter(isDenial))]
  const rest = [...denials, ...escaped(others.filter((line) => !isDenial(line)))]
  let room = maxCopyBytes - utf8ToBytes(printCopyParts(first.join(''))).length
  if (room < 0)
    return { text: '', omitted: first.length + rest.length, lacksDenial: [...first, ...denials].some(isDenial) }
  const fitting = rest.filter((line) => {
    room -= utf8ToBytes(line).length
    return room >= 0
  })
  const text = [...first, ...fitting].sort().join('')
  return { text, omitted: rest.length - fitting.length, lacksDenial: fitting.length < denials.length }
}

/** Throws if a cluster would raise no alert for a denial or a guarantee of a namespace. */
export function rejectOverfullCopy(namespace: string, { lacksDenial, omitted }: Copy): void {
  if (lacksDenial)
    throw badRequest(
      `no file was changed, because the denials of ${namespace} exceed the ${maxCopyBytes} bytes of the annotation ${decisionsAnnotation} by ${pluralize(omitted, 'entry', 'entries')}, and the cluster would raise no alert for those\nReplace many deny lines by a wider one or by a guarantee, or delete those that you no longer need.`,
    )
}

/** An acceptance stores only its id and this description. The namespace need not be in the review. */
function acceptsOpenNamespace({ verb, subject }: Decision): boolean {
  return verb === 'accept' && typeof subject === 'string' && /^(?:the )?namespaces? .+ (?:is|are) open$/.test(subject)
}

function printWithoutReason(stated: StatedPattern): string {
  return printPatternDecision({ ...stated, reason: undefined, replaces: undefined })
}

/** The policy of the files that has the copy, or else the default deny of Portolan's that gets it. */
export function carrierOf({ cluster }: Pick<ParsedFiles, 'cluster'>, namespace: string): Meta | undefined {
  const own = metasByNamespace(cluster).get(namespace) ?? []
  const named = (direction: string): Meta | undefined =>
    own.find(
      ({ name, labels }) => labels[defaultDenyLabel] === 'true' && name.includes(`${defaultDenyName}-${direction}`),
    )
  const annotated = own.filter(({ annotations }) => decisionsAnnotation in annotations)
  return annotated.find((meta) => writtenCopyOf(meta) !== '') ?? annotated[0] ?? named('ingress') ?? named('egress')
}

const metasByNamespace = memoize(({ networkPolicies, ciliumPolicies }: Cluster) =>
  groupBy(
    [...networkPolicies.values(), ...ciliumPolicies.values()].map(({ meta }) => meta),
    ({ namespace }) => namespace,
  ),
)

/** The annotation has its own order, and a merge can repeat a line. */
export function hasSameLines(first: string, second: string): boolean {
  const linesOf = (copy: string): string => [...new Set(copy.trim().split('\n'))].sort().join('\n')
  return linesOf(first) === linesOf(second)
}
