/** The words for a group, and for a rule that names pods by their labels. */

import { shellCommand } from '#base/shell-command'
import { joinWithLimit } from '#base/text'
import type { DescribedEnd, Effect } from '#policies/items/choices'
import type { GroupOffered } from '#policies/items/codes/group-offered'
import type { MembersDenied } from '#policies/items/codes/members-denied'
import type { OpenedPairs } from '#policies/items/group-access'
import type { GroupSign } from '#policies/record/pod-groups'
import { anyValue } from '#policies/record/required-labels'
import { type FactLine, labeled, note, why } from './layout'
import { counted, firstLines } from './phrases'

function wordSign({ members, sign }: { readonly members: readonly string[]; readonly sign: GroupSign }): string {
  const names = joinWithLimit(members, 4)
  const isOne = members.length === 1
  switch (sign.kind) {
    case 'controller':
      return isOne
        ? `an object of the kind ${sign.ownerKind} controls ${names}, and the next one can have other labels`
        : `${names} each belong to their own ${sign.ownerKind}, so more can follow`
    case 'siblings':
      return `${names} have the same role in one ${sign.ownerKind}, which can get more of them`
    case 'service':
      return `${names} ${isOne ? 'is' : 'are'} behind the Service ${sign.service}, and an operator can add others`
    case 'runs':
      return `${names} ${isOne ? 'is' : 'are'} started anew for each run, and the next run can have other labels`
    case 'generated-name':
      return `${names} ${isOne ? 'has a generated name' : 'have generated names'}, so more can follow`
    case 'no-template':
      return `${names} seem to be started by one program, so more can follow`
    default:
      return `${names} appeared one after another, so more can follow`
  }
}

export function wordNewcomers(newcomers: MembersDenied['newcomers']): readonly FactLine[] {
  if (newcomers.length === 0) return []
  const lines = newcomers.map(({ id, title, days }) => `${id}  ${title}, on ${counted(days, 'day')}`)
  return labeled('Unusual', [
    'these are new or rare, so block any that you do not expect by its own id:',
    ...firstLines(lines, 4),
  ])
}

export function wordOfferedGroup({ pods, members, offer, example }: GroupOffered): readonly FactLine[] {
  if (offer === null) return [why(`you stated this group, but the rules for ${example} name only its present members`)]
  return [
    why(wordSign({ members, sign: offer.sign })),
    ...(offer.isAlike ? [] : [note('they have different peers, so they may be separate applications')]),
    note(`without the group, a new member has no rule for a connection such as ${example}`),
    {
      label: 'Pods',
      text: 'to choose other pods, edit the labels, or write NAMESPACE/* for all:',
      command: shellCommand`--group ${pods}`,
    },
  ]
}

export function wordUndecidedGroups(groups: MembersDenied['groups']): readonly FactLine[] {
  const labels = groups.map((group) => group.labels).join(' and ')
  return groups.length === 0 ? [] : [note(`its rule is for the recorded pods, unless you take the group of ${labels}`)]
}

export function wordStating({ groups, repairs, admits = 'it' }: Extract<Effect, { kind: 'state-group' }>): string {
  const pods = `every present and future pod of ${groups.join(' and of ')}`
  return repairs
    ? `Allow ${admits}, and give ${pods} the allowed connections of its group, so that the next member works too.`
    : 'Treat the present and future pods of this group as one application. All of them get the connections that you allow one member.'
}

export function wordOpenedPairs({ count, examples }: OpenedPairs): string {
  const more = count > examples.length ? `, and ${count - examples.length} more` : ''
  return `${counted(count, 'connection')} that the record lacks: ${examples.join(', ')}${more}`
}

export function wordLabelRule({ client, server, ports }: Extract<Effect, { kind: 'allow-family' }>): string {
  return `Allow ${ports.includes('-') ? 'all of the ports' : 'port'} ${ports} from ${wordEnd(client)}${client.kind === 'labels' ? ',' : ''} to ${wordEnd(server)}.`
}

function wordEnd(end: DescribedEnd): string {
  if (end.kind === 'internet') return 'the whole internet'
  if (end.kind === 'named') return joinWithLimit(end.names, 5)
  const labels = Object.entries(end.labels)
    .sort(([, a], [, b]) => Number(a === anyValue) - Number(b === anyValue))
    .map(([key, value]) => (value === anyValue ? `any value of the label ${key}` : `${key}=${value}`))
  const pods = `every present and future pod of ${end.namespaces.includes('*') ? 'any namespace' : joinWithLimit(end.namespaces, 5)}`
  return labels.length === 0 ? pods : `${pods} with ${joinWithLimit(labels, Number.POSITIVE_INFINITY)}`
}
