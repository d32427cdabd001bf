/** The title of a decision as a person reads it. Ids and files have the form of `titleOfDecision`, which cannot change. */

import { isEveryNumber, portProtocols } from '#policies/patterns/port-sets'
import { type DecidedConnection, type Decision, titleOfDecision } from './decisions'

/** A line without ports is one decision for each protocol. If `others` has all of them, the title names none. */
export function shownTitleOf(subject: Decision['subject'], others: readonly Decision['subject'][] = []): string {
  if (!hasEveryNumber(subject)) return titleOfDecision({ subject })
  const { source, target, protocol } = subject
  const siblings = others.filter(hasEveryNumber).filter((one) => one.source === source && one.target === target)
  const hasEveryProtocol = portProtocols.every((name) => siblings.some((one) => one.protocol === name))
  return `${source} → ${target}:${hasEveryProtocol ? '*' : `*/${protocol}`}`
}

/** Returns each title once. */
export function shownTitlesOf(subjects: readonly Decision['subject'][]): readonly string[] {
  return [...new Set(subjects.map((subject) => shownTitleOf(subject, subjects)))]
}

function hasEveryNumber(subject: Decision['subject']): subject is DecidedConnection & { readonly endPort: number } {
  return typeof subject !== 'string' && isEveryNumber({ from: subject.port, to: subject.endPort ?? subject.port })
}
