/** The line `namespace NAME`. Without fields, it stands for both default denies and the rule for cluster DNS. */

import { badRequest } from '#diagnosis/context/query-error'
import type { Direction } from '#network/policy/rules/policy-rule'
import { directions, podsIn } from '#policies/access/access'
import type { AccessLine } from '#policies/access/access-line'
import type { PolicyKind } from '#policies/record/policy-name'
import { isValidNamespace } from '#policies/record/select-pods'
import { choiceOf, parseFieldsOf, printWithFields, splitAtFields } from '#policies/store/line-fields'
import { factsOfDns } from '#policies/store/platform'
import type { PlatformLine } from './platform-line'
import { kindNames, policyKindChoices } from './platform-line'

/**
 * - `closed`: Portolan writes the default deny.
 * - `handwritten`: another policy is the default deny.
 * - `open`: a person has chosen to close only the other direction.
 * - `pending`: there is no default deny yet, and the review proposes one.
 */
const directionStates = ['closed', 'handwritten', 'open', 'pending'] as const

export type DirectionState = (typeof directionStates)[number]

export type NamespaceLine = Readonly<Record<Direction, DirectionState>> & {
  readonly name: string
  /** Set if its policies have another kind than the platform's. */
  readonly kind?: PolicyKind | undefined
  /** Set if its default deny lacks the platform's rule for cluster DNS. Further lines can have another. */
  readonly lacksDns?: boolean | undefined
  /** Set from the write that first closed it until its first READY review. */
  readonly isUnfinished?: boolean | undefined
  /** The names of other people's policies, for which Portolan's have a suffix. */
  readonly takenNames?: readonly string[] | undefined
}

/** `text` follows the verb. */
export function parseNamespaceLine(
  text: string,
  place: string,
): { readonly line: NamespaceLine; readonly remark: string } {
  const [name, rest] = splitAtFields(text)
  if (!isValidNamespace(name))
    throw badRequest(`${place}: expected the name of one namespace, as in "namespace shop | egress=open"`)
  const { values, remark } = parseFieldsOf(rest, [...directions, 'kind', 'dns', 'taken', 'review'], place)
  const line = {
    name,
    ingress: choiceOf(values, 'ingress', directionStates, place) ?? 'closed',
    egress: choiceOf(values, 'egress', directionStates, place) ?? 'closed',
    kind: choiceOf(values, 'kind', policyKindChoices, place),
    lacksDns: choiceOf(values, 'dns', ['none'], place) !== undefined,
    isUnfinished: choiceOf(values, 'review', ['unfinished'], place) !== undefined,
    takenNames: values.get('taken')?.split(','),
  }
  return { line, remark }
}

export function printNamespaceLine(line: NamespaceLine): string {
  const { name, ingress, egress, kind, lacksDns, takenNames = [], isUnfinished } = line
  return printWithFields(`namespace ${name}`, {
    ingress: ingress !== 'closed' && ingress,
    egress: egress !== 'closed' && egress,
    kind: kind && kindNames[kind],
    dns: lacksDns && 'none',
    taken: takenNames.toSorted().join() || undefined,
    review: isUnfinished && 'unfinished',
  })
}

/** True if every pod is isolated in this direction, so that a connection needs a rule there. */
export function deniesByDefault(line: NamespaceLine, direction: Direction): boolean {
  return line[direction] === 'closed' || line[direction] === 'handwritten'
}

/** Returns the rule for cluster DNS that the line stands for. */
export function dnsLinesOf({ name, egress, lacksDns }: NamespaceLine, { dns }: PlatformLine): readonly AccessLine[] {
  if (egress !== 'closed' || lacksDns || dns === undefined) return []
  return [{ ...factsOfDns(name), ...dns, clients: [podsIn(name)], direction: 'egress' }]
}
