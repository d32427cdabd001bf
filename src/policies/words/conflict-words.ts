/** The sentences for the conflicts and the doubts of the check. Every command uses the same ones. */

import { joinWithLimit } from '#base/text'
import { accessFile } from '#policies/access/access-line'
import type { ConnectionConflict, LabelsDiffer, LineConflict, LineDoubt, RulesDiffer } from '#policies/check/verdict'
import { decisionsFile } from '#policies/store/decisions'

export function wordConflict(conflict: LineConflict): readonly string[] {
  switch (conflict.kind) {
    case 'labels-differ':
      return wordLabels(conflict)
    case 'rules-differ':
      return wordDifferences(conflict)
    case 'rule-stays':
      return [
        `No line has ${conflict.connection.join(' → ')} any more, but ${conflict.policy} still admits it.`,
        `To close it, delete the rule at ${conflict.place} and the accept line at ${conflict.acceptance}.`,
      ]
    default:
      return [wordConnection(conflict)]
  }
}

export function wordLabels({ workload, path, lines }: LabelsDiffer): readonly string[] {
  return [
    `The pods of ${workload} have labels that ${path} lacks, so its rules miss them.`,
    'Add to that file:',
    ...lines,
  ]
}

function wordDifferences({ opened, closed, defaultDenies, undefinedLines, unlisted }: RulesDiffer): readonly string[] {
  const sentence = (texts: readonly string[], word: (list: string) => string): readonly string[] =>
    texts.length === 0 ? [] : [word(joinWithLimit(texts, 3))]
  return [
    ...sentence(opened, (list) => `A line allows ${list}, but no rule does.`),
    ...sentence(closed, (list) => `No line allows ${list} any more, but a rule still does.`),
    ...sentence(defaultDenies, (list) => `No policy has the default deny for the ${list}.`),
    ...sentence(undefinedLines, (list) => `No rule was compiled from: ${list}`),
    ...sentence(
      unlisted,
      (list) => `A policy of Portolan's has a rule without a line. To keep it, add to ${accessFile}: ${list}`,
    ),
  ]
}

function wordConnection(conflict: ConnectionConflict): string {
  const title = conflict.connection.join(' → ')
  switch (conflict.kind) {
    case 'end-denies':
      return conflict.line === undefined
        ? `The ${conflict.direction} of ${conflict.namespace} denies ${title}.`
        : `The ${conflict.direction} of ${conflict.namespace} denies ${title}, which ${conflict.line} allows at the other end. If you are removing the connection, delete that line too.`
    case 'ends-open':
      return `No policy isolates the client's egress or the server's ingress of ${title}. Enforce default deny there with portolan policy review.`
    case 'rule-admits':
      return conflict.line === undefined
        ? `${conflict.policy} ${conflict.isCertain ? 'admits' : 'may admit'} ${title}, which a line denies. Narrow its rule at ${conflict.place}.`
        : `The line at ${conflict.line} ${conflict.isCertain ? 'admits' : 'may admit'} ${title}. Delete it, or replace it with narrower lines.`
    default:
      return `The guarantee '${conflict.guarantee}' ${conflict.isCertain ? 'forbids' : 'may forbid'} ${title}, which ${conflict.policy === undefined ? '' : `the rule of ${conflict.policy} at `}${conflict.line} allows. Only an except line in ${decisionsFile} makes an exception.`
  }
}

export function wordDoubt(doubt: LineDoubt): readonly string[] {
  const cause = doubt.kind === 'possible' ? wordConnection(doubt.conflict) : wordUnchecked(doubt)
  return [cause, "To check that, add the cluster's objects with --from or --context."]
}

function wordUnchecked({
  subject,
  connection: [, server],
}: Extract<LineDoubt, { readonly kind: 'unchecked' }>): string {
  if (subject === 'port')
    return `The port of ${server} was not checked. It must be that of the pods, and not that of their Service.`
  return subject === 'mesh'
    ? `The cluster has a service mesh, so ${server} may also need a rule for its tunnel port.`
    : `This network plugin needs the selector of the Service in front of ${server}, which may be another.`
}
