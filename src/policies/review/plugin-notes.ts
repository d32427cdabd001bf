/** What the plugin does to the allowed connections of a namespace, beyond the decisions that the review evaluates. */

import { type Finding, printRef } from '#base/finding'
import { joinWithLimit } from '#base/text'
import { platformOf } from '#diagnosis/context/platform/detect-platform'
import { requestRulePolicies } from '#network/cilium/policy/request-rules'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import type { Cluster } from '#objects/model/cluster'
import type { Assessed, NamespaceFiles, NamespacePolicies } from '#policies/assessment/namespace-view'
import { reviewFinding } from '#policies/findings/review-findings'
import { allowedNamesAt } from '#policies/items/neighbor-servers'
import { limitNotes } from './limit-notes'

export function pluginNotes(
  assessed: NamespacePolicies &
    NamespaceFiles &
    Pick<Assessed, 'context' | 'needs' | 'today' | 'clusterNeeds' | 'standingOf'>,
): readonly Finding[] {
  const { policyIndex, subjects, needs, namespace, inventory, endpointOf } = assessed
  const list = (names: readonly string[]): string => joinWithLimit([...new Set(names)].sort(), 3)
  const proxied = requestRulePolicies(assessed.policies)
    .map(printRef)
    .filter((name) => subjects.has(name))
  const { lookupsOf } = policyIndex.semantics
  const cancelled = (inventory.byLabel.get(namespace) ?? []).flatMap((owner) => {
    const { of } = endpointOf(owner)
    const { policies } = policiesSelecting(policyIndex, 'egress', of)
    if (lookupsOf === undefined || lookupsOf(policies, of).limitedBy) return []
    const limitsNames = (own: ReturnType<typeof lookupsOf>): boolean => !!own.limitedBy && !own.isSeen('any.invalid')
    return policies.filter((one) => limitsNames(lookupsOf([one], of))).map(({ source }) => printRef(source.object))
  })
  const exposed = needs
    .filter((need) => assessed.standingOf(need) === 'decided')
    .flatMap((need) =>
      allowedNamesAt(assessed, need).map(
        ({ target }) => `${need.source.title} → ${need.target.title} (like ${target.title})`,
      ),
    )
  return [
    ...limitNotes(assessed),
    exposed.length > 0 &&
      `a rule for a name admits its addresses, so a blocked server at the address of an allowed one may stay reachable: ${list(exposed)}`,
    proxied.length > 0 &&
      `the HTTP or other request rules of ${list(proxied)} were not evaluated, so an allowed connection can still get HTTP 403`,
    cancelled.length > 0 &&
      `a rule for port 53 without DNS rules, such as that of the default deny, cancels the list of allowed lookups in ${list(cancelled)}`,
    needsAcns(assessed) &&
      'AKS rejects rules for names unless the add-on ACNS has its security features enabled, and the objects do not show that; the dry run tells',
  ].flatMap((message) => (message ? reviewFinding('review.plugin-behavior', { message }) : []))
}

/**
 * True if the files have rules for names on AKS, and nothing shows the add-on that enforces them.
 * An applied rule for a name shows the add-on too.
 */
function needsAcns({ context: { cluster }, today, parsed }: Pick<Assessed, 'context' | 'parsed' | 'today'>): boolean {
  if (parsed.cluster.ciliumPolicies.size === 0 || !platformOf(cluster).distribution?.needsAcnsForNames) return false
  const hasNames = ({ ciliumPolicies }: Cluster): boolean =>
    /"match(?:Name|Pattern)":/.test(JSON.stringify([...ciliumPolicies.values()]))
  const hasAgent = cluster.workloads.has('DaemonSet kube-system/acns-security-agent')
  return hasNames(parsed.cluster) && !hasAgent && !hasNames(today.policyIndex.cluster)
}
