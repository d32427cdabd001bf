/** The connections that a change leaves allowed in the namespaces that it closes, and those that it newly allows, with their evidence. */

import { groupBy } from '#base/group-by'
import { compareText } from '#base/text'
import { printInstant } from '#flows/instant'
import { printConnections } from '#network/policy/connection-text'
import type { Direction } from '#network/policy/rules/policy-rule'
import { viewOf } from '#policies/assessment/namespace-view'
import { countSuccesses, countUse } from '#policies/needs/count-use'
import { isDeclared, isRecorded, type Need, needTitle } from '#policies/needs/need'
import { unitePorts } from '#policies/patterns/port-sets'
import type { PathStep } from '#policies/reach/find-paths'
import { populationOf } from '#policies/reach/population'
import { calledNamesIn, needsOfStep, pathsAround, titleAt } from '#policies/review/allowed-steps'
import type { Change } from './assess-change'
import { closedDirections } from './isolation'

/** What shows that a connection is needed. */
export type UseEvidence = {
  /** The recorded connections that worked. */
  readonly connections: number
  readonly lastUsed: string | null
  readonly failedAttempts: number
  /** A phrase for each setting that declares it. */
  readonly declarations: readonly string[]
}

export type AllowedPair = {
  readonly client: string
  readonly server: string
  /** The DNS names that the client has used for a server that is an address, a range or the internet. */
  readonly names: readonly string[]
  /** In the form of `policy matrix`. */
  readonly ports: string
  /** Null if it is neither recorded nor declared. */
  readonly evidence: UseEvidence | null
}

export type ClosedNamespace = {
  readonly namespace: string
  readonly directions: readonly Direction[]
  /** A pair between two of these namespaces is listed under that of its server. Cluster DNS is left out. */
  readonly allowed: readonly AllowedPair[]
  /** Set if the policies are shown to deny its workloads every other connection with a known workload or address. */
  readonly deniesRest: boolean
  /** Its workloads to which no policy applies. */
  readonly hostNetwork: readonly string[]
}

export type AllowedAccess = {
  /** The recorded or declared connections that the policies denied before the change. */
  readonly opened: readonly { readonly title: string; readonly evidence: UseEvidence }[]
  readonly closed: readonly ClosedNamespace[]
  /** If the change closes a namespace: those that still have no default deny. */
  readonly stillOpen: readonly string[]
}

/** `closed` are the namespaces that get a default deny. */
export function describeAllowedAccess(change: Change, closed: readonly string[]): AllowedAccess {
  const { lasting } = change.after
  const directionsOf = (namespace: string): readonly Direction[] => closedDirections(viewOf(lasting, namespace))
  const withIngress = new Set(closed.filter((namespace) => directionsOf(namespace).includes('ingress')))
  const hasWorkloads = (namespace: string): boolean =>
    lasting.inventory.byLabel.get(namespace)?.some(({ running }) => running.size > 0) === true
  return {
    opened: listOpened(change),
    closed: closed.map((namespace) => describeClosed(change, namespace, directionsOf(namespace), withIngress)),
    stillOpen:
      closed.length === 0
        ? []
        : [...lasting.workspace.keys()].filter((name) => hasWorkloads(name) && directionsOf(name).length === 0).sort(),
  }
}

function listOpened({ after: { lasting }, touched }: Change): AllowedAccess['opened'] {
  const needs = new Set(touched.flatMap((namespace) => lasting.clusterNeeds.byNamespace.get(namespace) ?? []))
  // In a change, `today` has the policies of the base.
  const opened = [...needs].filter(
    (need) => lasting.verdictOf(need).kind === 'allowed' && lasting.today.verdictOf(need).kind === 'denied',
  )
  return [...groupBy(opened, needTitle)]
    .flatMap(([title, same]) => {
      const evidence = evidenceOf(same)
      return evidence === null ? [] : { title, evidence }
    })
    .sort((a, b) => compareText(a.title, b.title))
}

function describeClosed(
  { after, lingering }: Change,
  namespace: string,
  directions: readonly Direction[],
  withIngress: ReadonlySet<string>,
): ClosedNamespace {
  const { lasting } = after
  const { inventory, clusterNeeds } = lasting
  const population = populationOf(lasting)
  const owners = (inventory.byLabel.get(namespace) ?? []).filter(({ running }) => running.size > 0)
  const steps = owners
    .filter(({ isHostNetwork }) => !isHostNetwork)
    .flatMap((owner) =>
      directions.flatMap((direction) => {
        const found = pathsAround(population, owner, direction === 'ingress' ? 'source' : 'target').flat()
        const isListedAtServer = ({ ends }: PathStep): boolean =>
          (ends.target.owner?.running.size ?? 0) > 0 && withIngress.has(ends.target.owner?.namespace ?? '')
        return found.map((step) => ({ step, isListed: direction === 'ingress' || !isListedAtServer(step) }))
      }),
    )
  const pairOf = (step: PathStep): AllowedPair => {
    const needs = needsOfStep(clusterNeeds, step, unitePorts(step.ports.allowed, step.ports.unknown)) ?? []
    return {
      client: titleAt(inventory, step, 'source'),
      server: titleAt(inventory, step, 'target'),
      names: calledNamesIn(step, needs),
      ports: printConnections(step.ports),
      evidence: evidenceOf(needs),
    }
  }
  const { doubts, sources } = viewOf(lasting, namespace).parsed
  // A trial, and a policy that nothing deletes, allow more than the lasting policies do.
  const isWholeState = after.enforced === lasting && lingering === undefined
  return {
    namespace,
    directions,
    allowed: steps
      .flatMap(({ step, isListed }) => (isListed ? pairOf(step) : []))
      .sort((a, b) => compareText(a.server, b.server) || compareText(a.client, b.client)),
    deniesRest:
      isWholeState &&
      doubts.length + sources.unrendered.length === 0 &&
      steps.every(({ step }) => step.ports.unknown.size === 0),
    hostNetwork: owners.flatMap(({ isHostNetwork, name }) => (isHostNetwork ? `${namespace}/${name}` : [])),
  }
}

function evidenceOf(given: readonly Need[]): UseEvidence | null {
  const needs = given.filter((need) => isRecorded(need) || isDeclared(need))
  if (needs.length === 0) return null
  const used = countSuccesses(needs)
  return {
    connections: used?.count ?? 0,
    lastUsed: used === undefined ? null : printInstant(used.lastSeen),
    failedAttempts: countUse(needs)?.failed ?? 0,
    declarations: [...new Set(needs.flatMap(({ reasons }) => [...reasons]))],
  }
}
