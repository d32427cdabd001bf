/** Builds a generated policy's name, labels, annotations and header comments. */
import { compareText, joinWithLimit, pluralize } from '#base/text'
import { printInstant, printWithoutZone } from '#flows/instant'
import { policyName } from '#policies/record/policy-name'
import { unseenAddresses } from './declared-rules'
import type { TargetWorkload, WorkloadRuleDrafts } from './workload-drafts'

export function policyMetadata({ target, firstSeen, lastSeen }: WorkloadRuleDrafts): object {
  const { namespace, kind, name } = target
  const isLabel = name.length <= 63
  return {
    name: policyName(target),
    namespace,
    labels: {
      ...(isLabel && { 'app.kubernetes.io/name': name }),
      'app.kubernetes.io/managed-by': 'portolan',
    },
    annotations: {
      'portolan.dev/workload': `${kind}/${name}`,
      ...(firstSeen !== undefined && { 'portolan.dev/observed-from': printInstant(firstSeen) }),
      ...(lastSeen !== undefined && { 'portolan.dev/observed-until': printInstant(lastSeen) }),
    },
  }
}

const maxRefused = 20

/** `isCilium` selects the advice for host-network pods. */
export function policyHeaderComments(rules: WorkloadRuleDrafts, isCilium: boolean): readonly string[] {
  const { target, refused } = rules
  const lines = [...(target.isHostNetwork ? hostWarning(target, isCilium) : [])]
  if (rules.isDeclared) lines.push(`WARNING: ${unseenAddresses}`)
  if (target.alsoSelects.length > 0) {
    lines.push(`its selector matches the pods of ${joinWithLimit(target.alsoSelects)} too, which have the same labels`)
  }
  if (rules.unselectable.size > 0) {
    lines.push(
      `WARNING: no label selects ${joinWithLimit([...rules.unselectable].sort(compareText))}, so there is no rule for it`,
    )
  } else if (rules.ingress.size + rules.egress.size === 0) {
    lines.push('no successful connection was recorded, so everything is denied')
  } else if (!target.isRecorded && !rules.isDeclared && rules.firstSeen !== undefined) {
    lines.push('nothing was recorded at its own pods: the rules are what its peers recorded')
  }
  const shown = [...refused.values()].sort((a, b) => compareText(a.text, b.text))
  for (const { text, hits, lastSeen } of shown.slice(0, maxRefused)) {
    lines.push(
      `recorded failure, which adds no rule: ${text}, ${pluralize(hits, 'time')}, last at ${printWithoutZone(lastSeen)}`,
    )
  }
  if (shown.length > maxRefused) lines.push(`and ${shown.length - maxRefused} more that were not allowed`)
  return lines
}

function hostWarning({ namespace, name }: TargetWorkload, isCilium: boolean): readonly string[] {
  const selector = isCilium ? 'endpointSelector' : 'podSelector'
  return [
    `WARNING: the pods of ${namespace}/${name} use the host network: a ${selector} does not match them`,
    'WARNING: this policy shows what was seen, and does not restrict them',
    'WARNING: to restrict them, write a CiliumClusterwideNetworkPolicy with a nodeSelector',
  ]
}
