/** Writes the rules for lines of access, at each closed end that lacks them. */

import { groupBy } from '#base/group-by'
import { policySupportOf } from '#diagnosis/context/platform/plugin-view'
import type { LabelSelector } from '#objects/model/selector'
import { type AccessEnd, type AccessPort, accessIn, namespaceOfEnd } from '#policies/access/access'
import type { AccessLine } from '#policies/access/access-line'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { selectsPod } from '#policies/assessment/assessed-access'
import { endsOfOwner } from '#policies/decisions/owner-ends'
import { markOf } from '#policies/files/older-rules'
import { type ClosedEnd, closedEndsOf } from '#policies/items/inherited-lines'
import { beyondFiles } from '#policies/items/rule-ends'
import { theInternet } from '#policies/needs/address-ranges'
import { isGone } from '#policies/needs/lifetime'
import { isPing } from '#policies/needs/need'
import { anyProtocol, type PolicyPort, type RulePeer } from '#policies/rules/rule-draft'
import { rejectTemplates } from './apply-decisions'
import { type Edited, editPolicies, withChosen } from './edit-workspace'
import { type Addition, writeAllowRules } from './write-rules'

export function writeLines(assessment: ClusterAssessment, lines: readonly AccessLine[]): Edited {
  const additions = groupBy(
    lines.flatMap((line) => closedEndsOf(assessment, line).flatMap((end) => additionsAt(end, line))),
    ({ owner }) => owner.namespace,
  )
  const { workspace, paths } = editPolicies(assessment, additions.keys(), (view, edits) => {
    writeAllowRules(view, additions.get(view.namespace) ?? [], edits)
    rejectTemplates(view, edits)
  })
  return { workspace: withChosen(workspace, (name) => (additions.get(name) ?? []).map(({ line }) => line)), paths }
}

/** Returns the missing rules of each workload at one end, with the line as it applies to that workload. */
function additionsAt(
  { view, direction, subject }: ClosedEnd,
  stored: AccessLine,
): readonly (Addition & { readonly line: AccessLine })[] {
  const { inventory, namespace, endpointOf } = view
  const owners = (inventory.byLabel.get(namespace) ?? []).filter(
    (owner) => !isGone(view, owner) && selectsPod(subject, endpointOf(owner).of),
  )
  const comments = [`${stored.title ?? 'adopted'}: taken over from a replaced workload ${markOf(stored.id)}`]
  return owners.flatMap((owner) => {
    const line = { ...stored, [direction === 'egress' ? 'clients' : 'servers']: endsOfOwner(inventory, owner) }
    const peers = (direction === 'egress' ? line.servers : line.clients).filter(
      (peer) =>
        beyondFiles(view, accessIn({ ...line, direction, [direction === 'egress' ? 'servers' : 'clients']: [peer] }))
          .length > 0,
    )
    const rules = peers
      .flatMap((peer) => rulePeerOfEnd(peer) ?? [])
      .map((peer) => ({ peer, ports: line.ports.map(policyPortOf), comments, time: 0, isOwn: true }))
    const isOfCilium =
      peers.some(({ kind }) => kind === 'entity' || kind === 'name') || rules.some(({ ports }) => ports.some(isPing))
    const needsCilium = isOfCilium && policySupportOf(view.context).hasCiliumPolicies
    return rules.length === 0 ? [] : { owner, direction, needsCilium, rules: () => rules, line }
  })
}

function rulePeerOfEnd(end: AccessEnd): RulePeer | undefined {
  switch (end.kind) {
    case 'pods': {
      const [namespace, podSelector] = [namespaceOfEnd(end), withPlainLabels(end.pods)]
      if (namespace !== undefined)
        return { kind: 'pods', namespace, labels: podSelector.matchLabels, expressions: podSelector.matchExpressions }
      return {
        kind: 'kept',
        peer: { kind: 'selectors', path: '', namespaceSelector: withPlainLabels(end.namespaces), podSelector },
      }
    }
    case 'range':
      return { kind: 'ranges', blocks: [{ ...end, kind: 'ipBlock', path: '' }] }
    case 'internet':
      return theInternet.peer
    case 'name':
      return { kind: 'fqdn', name: end.name, address: '' }
    case 'entity':
      return { kind: 'anywhere', entities: [end.name] }
    case 'everyone':
      return { kind: 'anywhere', entities: ['all'] }
    default:
      return undefined
  }
}

/** Writes each requirement for a single value as a label. */
function withPlainLabels({ matchLabels, matchExpressions }: LabelSelector): LabelSelector {
  const single = matchExpressions.filter(({ operator, values }) => operator === 'In' && values.length === 1)
  return {
    matchLabels: { ...matchLabels, ...Object.fromEntries(single.map(({ key, values }) => [key, values.join()])) },
    matchExpressions: matchExpressions.filter((expression) => !single.includes(expression)),
  }
}

function policyPortOf(port: AccessPort): PolicyPort {
  if (port.kind === 'all') return { protocol: anyProtocol, port: 0 }
  if (port.kind === 'named') return { protocol: port.protocol, port: port.name }
  return { protocol: port.protocol, port: port.from, ...(port.to > port.from && { endPort: port.to }) }
}
