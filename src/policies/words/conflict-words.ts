/** The sentences for the conflicts and the doubts of the check. Every command uses the same ones. */

import { shellCommand } from '#base/shell-command'
import { joinWithLimit, pluralize } from '#base/text'
import { describeClosedByDefault } from '#objects/model/cluster-default'
import { accessFile } from '#policies/access/access-line'
import type {
  ConnectionConflict,
  LabelsDiffer,
  LineConflict,
  LineDoubt,
  LookupFails,
  RuleAdmits,
  RulesDiffer,
  SettlingLine,
  StillWorks,
  TypedConnection,
  WayFails,
  WrongEnd,
} from '#policies/check/verdict'
import { lacksOwnRule, needsCompiling } from '#policies/check/verdict'
import type { FilesConflict } from '#policies/items/codes/files-conflict'
import type { FilesUnchecked } from '#policies/items/codes/files-unchecked'
import { decisionsFile } from '#policies/store/decisions'
import { shownTitleOf } from '#policies/store/shown-title'
import { type CodeWords, fix, why } from './layout'
import { renameFlag } from './lifecycle-words'
import { firstLines } from './phrases'

export function wordFilesConflict({ conflicts }: FilesConflict): CodeWords {
  const causes = firstLines(conflicts.flatMap(wordConflict), 5).map(why)
  const isUncompiled = conflicts.some(needsCompiling)
  const renamings = conflicts.flatMap((conflict) => (conflict.kind === 'successor-lacks' ? renameFlag(conflict) : []))
  const compiling = fix(`run portolan policy compile${isUncompiled ? '' : [...new Set(renamings)].join('')}`)
  const queries = conflicts.flatMap((conflict) => (conflict.kind === 'lookup-fails' ? conflict.queries : []))
  const allowing = queries.map(([client, server]) => fix(shellCommand`add --allow ${`${client} -> ${server}`}`))
  const exempting = conflicts.flatMap((conflict) =>
    conflict.kind === 'exemption-lacks'
      ? fix(`exempt ${joinWithLimit(conflict.lacked, 5)} with portolan policy compile --close '*'`)
      : [],
  )
  const repairs = [...(isUncompiled || renamings.length > 0 ? [compiling] : []), ...exempting, ...allowing.slice(0, 4)]
  const completing = conflicts
    .filter(lacksOwnRule)
    .flatMap(({ connection: [client, server] }) => [
      fix(shellCommand`allow it at both ends with portolan policy allow ${client} ${server}`),
      fix(shellCommand`or block it at both with portolan policy block ${client} ${server}`),
    ])
  return { facts: [...causes, ...repairs, ...completing.slice(0, 4)] }
}

export function wordFilesUnchecked({ doubts }: FilesUnchecked): CodeWords {
  return { facts: firstLines([...new Set(doubts.flatMap(wordDoubt))], 5).map(why) }
}

const renewingAdvice = 'To renew that line, run portolan policy compile with --context or --from.'

const defaultDifferences = {
  missing: 'The line "namespace *" has no policy.',
  outdated: 'The policy of "namespace *" does not follow its exempt lines or its platform line.',
  left: 'The line "namespace *" is gone, but its policy still closes new namespaces.',
}

export function wordConflict(conflict: LineConflict): readonly string[] {
  switch (conflict.kind) {
    case 'labels-differ':
      return wordLabels(conflict)
    case 'dns-differs':
      return [
        `Cluster DNS is not where ${conflict.path} says, so the pods of ${conflict.namespace} could resolve no name. Its platform line lacks ${joinWithLimit(conflict.lacked, 3)}.`,
        renewingAdvice,
      ]
    case 'addresses-differ':
      return [
        `A line of ${conflict.path} names ${conflict.end}, and its platform line lacks the address ${joinWithLimit(conflict.lacked, 3)}.`,
        renewingAdvice,
      ]
    case 'rules-differ':
      return wordDifferences(conflict)
    case 'default-differs':
      return [defaultDifferences[conflict.cause]]
    case 'exemption-lacks':
      return [
        `"namespace *" would change the connections of ${joinWithLimit(conflict.lacked, 5)}, which ${conflict.path} does not exempt.`,
        "To exempt them, run portolan policy compile --close '*' with --context. To close one, give it a namespace line.",
      ]
    case 'unfinished':
      return [
        `No review of ${conflict.namespace} has been READY, so its default deny can cut connections that nobody has decided.`,
        'Finish it with portolan policy review. Until then, only a trial deploys it.',
      ]
    case 'successor-lacks':
      return [
        `${conflict.line} allows ${wordTitle(conflict.connection)}, but ${conflict.former} was renamed to ${conflict.successor}, which lacks that line.`,
      ]
    case 'rule-stays':
      return [
        `No line has ${wordTitle(conflict.connection)} any more, but ${conflict.policy} still admits it.`,
        `To close it, delete the rule at ${conflict.place} and the accept line at ${conflict.acceptance}.`,
      ]
    default:
      return [wordConnection(conflict)]
  }
}

export function wordLabels({ workload, path, lines }: LabelsDiffer): readonly string[] {
  return [
    `The pods of ${workload} have labels that ${path} lacks, so its rules miss them.`,
    'Run policy compile with its manifest, or add to that file:',
    ...lines,
  ]
}

export function wordDifferences(differences: Omit<RulesDiffer, 'kind' | 'namespace'>): readonly string[] {
  const { opened, closed, defaultDenies, undefinedLines, unlisted } = differences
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
  const title = wordTitle(conflict.connection)
  switch (conflict.kind) {
    case 'end-denies':
      if (conflict.tier !== undefined)
        return `The ${conflict.direction} of ${conflict.namespace} denies ${title}, because ${conflict.deniedBy} selects its pods, and the tier ${conflict.tier} passes nothing on. Add an Allow or a Pass rule to that tier.`
      if (conflict.deniedBy !== undefined)
        return `The ${conflict.direction} of ${conflict.namespace} denies ${title} by a deny rule of ${conflict.deniedBy}, which no line can override. Narrow that rule, or remove the line.`
      if (conflict.isClosedByDefault)
        return `The ${conflict.direction} of ${conflict.namespace} denies ${title}. That is because ${describeClosedByDefault(conflict.namespace)}.`
      if (conflict.isElsewhere)
        return `The ${conflict.direction} of ${conflict.namespace} denies ${title} by a policy that is not in this directory. Allow the connection where the policies of ${conflict.namespace} are written too.`
      return conflict.line === undefined
        ? `The ${conflict.direction} of ${conflict.namespace} denies ${title}.`
        : `The ${conflict.direction} of ${conflict.namespace} denies ${title}, which ${conflict.line} allows at the other end. If you are removing the connection, delete that line too.`
    case 'wrong-end':
      return wordWrongEnd(conflict)
    case 'still-works':
      return conflict.way === undefined
        ? wordDirectCall(conflict)
        : `${title} must fail, but ${conflict.example.join(' can call ')} by ${conflict.way}. To close that way, ${forwardingFix}.`
    case 'way-fails':
      return wordFailingWay(conflict)
    case 'lookup-fails':
      return wordFailingLookup(conflict, true)
    case 'ends-open':
      return `No policy isolates the client's egress or the server's ingress of ${title}. Enforce default deny there with portolan policy review.`
    case 'rule-admits':
      return wordAdmittingRule(conflict, true)
    default:
      return `The guarantee '${conflict.guarantee}' ${conflict.isCertain ? 'forbids' : 'may forbid'} ${title}, which ${conflict.policy === undefined ? '' : `the rule of ${conflict.policy} at `}${conflict.line} allows. Only an except line in ${decisionsFile} makes an exception.`
  }
}

function wordDirectCall({ connection, example, policies = [] }: StillWorks): string {
  const [title, call] = [wordTitle(connection), example.join(' → ')]
  const isWhole = title === call || title.startsWith(`${call}:`)
  const subject = policies.length === 0 ? 'The policies' : joinWithLimit(policies, 3)
  const admitted = isWhole ? title : `${call}, which is a part of ${title}`
  return `${subject} ${policies.length === 1 ? 'admits' : 'admit'} ${admitted}. portolan policy eval names the rules to narrow.`
}

/** `policy remove` stores no denial. */
export function wordAdmittingRule(
  { connection, part = connection, policy, place, line, isCertain }: RuleAdmits,
  isDenied: boolean,
): string {
  const admits = `${isCertain ? 'admits' : 'may admit'} ${wordTitle(part)}`
  return line === undefined
    ? `${policy} ${admits}${isDenied ? ', which a line denies' : ''}. Narrow its rule at ${place}.`
    : `The line at ${line} ${admits}. Delete it, or replace it with narrower lines.`
}

export const forwardingFix =
  'delete the rule for the nodes, which forward every client, and set externalTrafficPolicy: Local in the Service'

function wordWrongEnd({ verb, cause, connection, meant, line }: WrongEnd): string {
  if (verb === 'never')
    return `The guarantee at ${line} forbids nothing, because policies see a call to the Service at ${connection[1]} as ${meant.join(' → ')}, and that call works. Write ${meant[1]} there.`
  const effect = `The line${line === undefined ? '' : ` at ${line}`} ${verb === 'allow' ? 'opens' : 'blocks'} nothing`
  if (cause === 'moved') return `${effect}, because the Service that led to ${connection[1]} now leads to ${meant[1]}.`
  return cause === 'service'
    ? `${effect} for a call to the Service at ${connection[1]}, because policies see that call as ${meant.join(' → ')}.`
    : `${effect}, because the server has the port of ${connection[1]} only as ${meant[1]}.`
}

export function wordFailingWay({ connection, way, direction, isOutside, keepsSource }: WayFails): string {
  const hidden = direction === 'ingress' ? "the server's policies see a node" : "the client's policies see that address"
  const repair = isOutside
    ? `${keepsSource ? '' : 'Set externalTrafficPolicy: Local in the Service, which keeps the address of the client. '}A line for nodes would admit every client that they forward.`
    : 'Call the Service by its name instead.'
  return `${wordTitle(connection)} fails by ${way}, because ${hidden}. ${repair}`
}

function wordFailingLookup({ connection, namespace, queries }: LookupFails, isCertain: boolean): string {
  if (queries.length === 0 && isCertain)
    return `A policy denies the DNS queries of ${connection[0]}, so a call to a name fails at its lookup. portolan explain names that policy.`
  const declaring = queries
    .slice(0, 1)
    .map((query) => ` If it calls only by address, add this line: deny ${query.join(' -> ')}`)
  return `The egress of ${namespace} ${isCertain ? 'denies' : 'may deny'} the DNS queries of ${connection[0]}, so a call to a name ${isCertain ? 'fails' : 'may fail'} at its lookup.${declaring.join('')}`
}

export const settlingAdvice = "To check that, add the cluster's objects with --from or --context."

export function wordDoubt(doubt: LineDoubt): readonly string[] {
  return [...wordReasonOfDoubt(doubt), ...(doubt.settledBy ?? []).flatMap((one) => [wordSettling(one), one.line])]
}

export function wordSettling({ replaced }: SettlingLine): string {
  return `If the line is right as it is, replace ${replaced} with:`
}

export function wordReasonOfDoubt(doubt: LineDoubt): readonly string[] {
  if (doubt.kind === 'unchecked') {
    const { further = 0 } = doubt
    const others = further === 0 ? [] : [`The same holds for ${pluralize(further, 'other connection')} of that line.`]
    if (doubt.declared === undefined) return [wordUnchecked(doubt), ...others, settlingAdvice]
    return [
      `No container or Service declares the port of ${doubt.connection[1]}. That workload has ${joinWithLimit(doubt.declared, 8)}.`,
      ...others,
      'If its pods listen on that port, declare it as a containerPort. Otherwise, take the line back with portolan policy remove.',
    ]
  }
  if (doubt.kind === 'unevaluated')
    return [
      `${joinWithLimit(doubt.policies, 3)} can decide ${wordTitle(doubt.connection)}, whatever the lines say.`,
      settlingAdvice,
    ]
  const { conflict } = doubt
  if (conflict.kind === 'end-denies' && conflict.line === undefined)
    return [
      `The ${conflict.direction} of ${conflict.namespace} may deny ${wordTitle(conflict.connection)}${conflict.isElsewhere ? ', and its policies are not in this directory' : ''}.`,
      'To check that, add the pods and the Namespaces of both ends with --from or --context.',
    ]
  if (conflict.kind === 'ends-open')
    return [
      `No policy of this directory isolates the client or the server of ${wordTitle(conflict.connection)}, so nothing here blocks it.`,
      'Close one end with portolan policy compile --close NAMESPACE. If its policies are elsewhere, add the cluster with --context.',
    ]
  if (conflict.kind === 'lookup-fails') return [wordFailingLookup(conflict, false), settlingAdvice]
  if (conflict.kind === 'still-works' && conflict.way === undefined)
    return [
      `A pod has the address in the denial of ${wordTitle(conflict.connection)}, and ${wordTitle(conflict.example)} is allowed.`,
      'To block that pod, name its workload in policy block.',
    ]
  if (conflict.kind === 'still-works')
    return [
      `${conflict.example.join(' may be able to call ')} by ${conflict.way}, which depends on the datapath.`,
      'To check that, add the objects of kube-proxy or of the network plugin with --from or --context.',
    ]
  return conflict.kind === 'wrong-end' ? [wordConnection(conflict)] : [wordConnection(conflict), settlingAdvice]
}

function wordUnchecked({
  subject,
  connection: [client, server],
}: Extract<LineDoubt, { readonly kind: 'unchecked' }>): string {
  if (subject === 'port')
    return `The port of ${server} was not checked. It must be that of the pods, and not that of their Service.`
  if (subject === 'client')
    return `The address of ${client} was not checked. If it is that of a pod, the line has no effect.`
  if (subject === 'address')
    return `The address of ${server} was not checked. If it is that of a Service or of a pod, the line has no effect.`
  return subject === 'mesh'
    ? `The cluster has a service mesh, so ${server} may also need a rule for its tunnel port.`
    : `This network plugin needs the selector of the Service in front of ${server}, which may be another.`
}

function wordTitle(connection: TypedConnection): string {
  return shownTitleOf(connection.join(' → '))
}
