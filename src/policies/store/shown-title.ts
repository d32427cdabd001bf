/** The title of a decision as a person reads it. Ids and files have the form of `titleOfDecision`, which cannot change. */

import { isEveryNumber, portProtocols } from '#policies/patterns/port-sets'
import { type DecidedConnection, type Decision, titleOfDecision } from './decisions'
import { parseConnection } from './parse-subject'

/** A line without ports is one decision for each protocol. If `others` has all of them, the title names none. */
export function shownTitleOf(subject: Decision['subject'], others: readonly Decision['subject'][] = []): string {
  const connection = connectionOnEveryNumber(subject)
  if (connection === undefined) return titleOfDecision({ subject })
  const { source, target, protocol } = connection
  const siblings = others
    .flatMap((other) => connectionOnEveryNumber(other) ?? [])
    .filter((one) => one.source === source && one.target === target)
  const hasEveryProtocol = portProtocols.every((name) => siblings.some((one) => one.protocol === name))
  return `${source} → ${target}:${hasEveryProtocol ? '*' : `*/${protocol}`}`
}

/** Returns each title once. */
export function shownTitlesOf(subjects: readonly Decision['subject'][]): readonly string[] {
  return [...new Set(subjects.map((subject) => shownTitleOf(subject, subjects)))]
}

/** A line and an acceptance have their connection only as a title. */
function connectionOnEveryNumber(subject: Decision['subject']): DecidedConnection | undefined {
  const connection = typeof subject === 'string' ? parseConnection(subject) : subject
  const isEvery = connection !== undefined && isEveryNumber({ from: connection.port, to: connection.endPort ?? 0 })
  return isEvery ? connection : undefined
}
