/** The part of a pull request's text that lists what stays allowed and what is newly allowed, with the evidence. */

import { groupBy } from '#base/group-by'
import { joinWithLimit } from '#base/text'
import { wordConnections } from '#network/policy/connection-text'
import type { AllowedAccess, ClosedNamespace, UseEvidence } from '#policies/change/allowed-access'
import { type Block, field } from './layout'
import { counted, dayOf, printCount } from './phrases'

export function wordOpened({ opened }: AllowedAccess): readonly string[] {
  return opened.map(({ title, evidence }) => `${title} (${wordUseEvidence(evidence)})`)
}

export function wordStillOpen({ stillOpen }: AllowedAccess): readonly string[] {
  if (stillOpen.length === 0) return []
  return [`${joinWithLimit(stillOpen, 6)} ${stillOpen.length === 1 ? 'has' : 'have'} no default deny`]
}

const maxRows = 100

/** `isComplete` is unset if a part of the change or of the cluster was not evaluated. */
export function layOutStillAllowed({ closed }: AllowedAccess, isComplete: boolean): readonly Block[] {
  if (closed.length === 0) return []
  const rows = closed.flatMap(rowsOf)
  const table: Block = {
    kind: 'table',
    columns: ['NAMESPACE', 'CLIENT', 'SERVER', 'PORTS', 'EVIDENCE'],
    rows: rows.slice(0, maxRows),
  }
  const more: Block = {
    kind: 'rows',
    rows: [{ text: `and ${printCount(rows.length - maxRows)} more, which -o json lists` }],
  }
  const [proven, unproven] = [true, false].map((wanted) =>
    closed.filter(({ deniesRest }) => (isComplete && deniesRest) === wanted),
  )
  const onHost = closed.flatMap(({ hostNetwork }) => hostNetwork)
  return [
    { kind: 'heading', text: 'Allowed after the change' },
    ...(rows.length === 0 ? [] : [table]),
    ...(rows.length > maxRows ? [more] : []),
    ...field('Everything else', [
      ...[...groupBy(proven ?? [], ({ directions }) => directions.join(' and '))].map(
        ([directions, same]) =>
          `The policies deny all other ${directions} of ${wordNamespaces(same)}, apart from cluster DNS. This was evaluated for the known workloads and addresses.`,
      ),
      ...(unproven?.length
        ? [`Portolan could not evaluate all other connections of ${wordNamespaces(unproven)}.`]
        : []),
      ...(onHost.length > 0
        ? [`No policy applies to the host network, which is used by ${joinWithLimit(onHost, 5)}.`]
        : []),
    ]),
  ]
}

function wordNamespaces(closed: readonly ClosedNamespace[]): string {
  const names = closed.map(({ namespace }) => namespace)
  return joinWithLimit(names, 12)
}

/** A wide rule admits many peers without evidence, which share a row. */
function rowsOf({ namespace, allowed }: ClosedNamespace): readonly (readonly string[])[] {
  const isOwn = (name: string): boolean => name.startsWith(`${namespace}/`)
  const groups = groupBy(allowed, (pair) =>
    pair.evidence !== null ? pair : `${isOwn(pair.server) ? `to ${pair.server}` : `from ${pair.client}`} ${pair.ports}`,
  )
  return [...groups.values()].map((same) => {
    const [{ ports, evidence, names }] = same
    const [clients = '', servers = ''] = (['client', 'server'] as const).map((end) =>
      joinWithLimit([...new Set(same.map((pair) => pair[end]))], 3),
    )
    const why = evidence === null ? 'not recorded, and not declared' : wordUseEvidence(evidence)
    const server = names.length === 0 ? servers : `${servers} (${joinWithLimit(names, 2)})`
    return [namespace, clients, server, wordConnections(ports), why]
  })
}

function wordUseEvidence({ connections, lastUsed, failedAttempts, declarations }: UseEvidence): string {
  return [
    ...(lastUsed === null ? [] : [`${counted(connections, 'connection')} until ${dayOf(lastUsed)}`]),
    ...(failedAttempts > connections ? [counted(failedAttempts, 'failed attempt')] : []),
    ...(declarations.length === 0 ? [] : [joinWithLimit(declarations, 2)]),
  ].join(', ')
}
