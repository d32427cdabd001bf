/** Reads and prints the broker's blocked connections, whose ids `explain` adds to its answer. */
import { Failure } from '#base/failure'
import { printLabeledField, type TerminalStyle } from '#base/terminal'
import { escapeControlCharacters } from '#base/text'
import type { Question } from '#diagnosis/verdict/question'
import { printPast } from '#query/applied/blocked-text'
import { blockedOfQuestion } from '#query/applied/find-blocked'
import { AppliedReview, type BlockedConnection } from '#wire/applied-record'
import { type BrokerFlags, openBrokerClient } from './broker-client'

const maxPrinted = 5

/** The answer stands without them, so a broker that is old, has no objects or fails gives none. */
export async function readBlockedConnections(
  flags: BrokerFlags,
  questions: readonly Question[],
): Promise<readonly BlockedConnection[]> {
  try {
    const { blocked } = await openBrokerClient(flags).getJson('/api/v1/applied-review', AppliedReview)
    return [...new Set(questions.flatMap((question) => blockedOfQuestion(blocked, question)))]
  } catch (error) {
    if (error instanceof Failure) return []
    throw error
  }
}

export function printBlockedConnections(blocked: readonly BlockedConnection[], style: TerminalStyle): string {
  if (blocked.length === 0) return ''
  const lines = blocked.slice(0, maxPrinted).flatMap((connection) => {
    const { id, title, isExpected, command } = connection
    const text = `${title} has the id ${id}. ${printPast(connection)} ${isExpected ? 'To restore it:' : 'If it is wanted:'}`
    return [...printLabeledField(style, 'Blocked  ', [text]), `           ${escapeControlCharacters(command)}`]
  })
  if (blocked.length > maxPrinted) lines.push(`         -o json has ${blocked.length - maxPrinted} more.`)
  return `\n${lines.join('\n')}\n`
}
