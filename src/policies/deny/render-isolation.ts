/** Renders the policies that deny all traffic of some pods, whatever a namespace allows. */

import { sha256Hex } from '#base/hash'
import { calicoLabels } from '#objects/model/calico'
import { isolationMark } from '#objects/model/deny-marks'
import type { LabelSelector, SelectorExpression } from '#objects/model/selector'
import { everyAddressExcept, podsIn, type SelectedPods, selectAll } from '#policies/access/access'
import { requirementsOf, subtractPods } from '#policies/access/subtract-pods'
import { everyPort } from '#policies/patterns/port-sets'
import { printCalicoSelector } from '#policies/rules/calico-selector'
import { printSubject, type TrialSubject, trialIdOf } from '#policies/trial/trial-marks'
import type { DenyKind } from './deny-kinds'
import type { DenyRule } from './deny-rule'
import { type DenyManifest, renderCiliumSelector, renderDenySpecs } from './render-deny-policies'

/** All isolations share this tier of Calico. Without a policy, it has no effect. */
export const isolationTier = 'portolan-isolate'

/** The first priority of the standard kinds, and the order of Calico's tier and policy. */
export const isolationPriority = 0

/** `spared` are the pods whose calls the standard kinds must not deny. */
export function renderIsolation(
  denyKind: DenyKind,
  subject: TrialSubject,
  selector: LabelSelector,
  spared: readonly SelectedPods[] = [],
): readonly DenyManifest[] {
  const { apiVersion, kind, form, hasTier } = denyKind
  const id = trialIdOf(subject)
  const name = `isolate-${id.replaceAll('.', '-').slice(0, 45).replace(/-+$/, '')}-${sha256Hex(id, 6).toLowerCase()}`
  const marks = { labels: { [isolationMark]: id }, annotations: { [isolationMark]: printSubject(subject) } }
  if (form === 'calico') {
    const tier = hasTier ? isolationTier : 'default'
    const spec = { ...(hasTier && { tier }), ...renderCalicoSpec(subject.namespace, selector) }
    const ownTier = { order: isolationPriority, defaultAction: 'Pass' }
    return [
      ...(hasTier ? [{ apiVersion, kind: 'Tier', metadata: { name: tier }, spec: ownTier }] : []),
      // Before Calico 3.32, the name of a policy must start with that of its tier.
      { apiVersion, kind, metadata: { name: `${tier}.${name}`, ...marks }, spec },
    ]
  }
  const specs =
    form === 'cilium'
      ? [renderCiliumSpec(subject.namespace, selector)]
      : renderDenySpecs(denyKind, standardRules(subject.namespace, selector, spared), isolationPriority)
  return specs.map((spec) => ({ apiVersion, kind, metadata: { name, ...marks }, spec }))
}

function standardRules(
  namespace: string,
  selector: LabelSelector,
  spared: readonly SelectedPods[],
): readonly DenyRule[] {
  const common = { subject: podsIn(namespace, selector), ports: everyPort }
  const prefixes = everyAddressExcept([]).map(({ cidr }) => cidr)
  let clients: readonly SelectedPods[] = [podsIn('*')]
  for (const hole of spared) clients = clients.flatMap((pods) => subtractPods(pods, hole))
  return [
    ...clients.map((peer): DenyRule => ({ ...common, direction: 'ingress', peer })),
    { ...common, direction: 'egress', peer: podsIn('*') },
    { ...common, direction: 'egress', peer: { kind: 'addresses', prefixes } },
  ]
}

/**
 * The ingress rules name every client but the pod's own node. A denial of `host` or `all` would stop the probes,
 * and the kubelet would then restart the containers and destroy the evidence in them.
 */
function renderCiliumSpec(namespace: string, selector: LabelSelector): object {
  const inAnyCluster: SelectorExpression = { key: 'k8s:io.cilium.k8s.policy.cluster', operator: 'Exists', values: [] }
  const everyPod = renderCiliumSelector(podsIn('*', { ...selectAll, matchExpressions: [inAnyCluster] }))
  return {
    endpointSelector: renderCiliumSelector(podsIn(namespace, selector)),
    ingressDeny: [
      { fromEndpoints: [everyPod] },
      { fromEntities: ['world', 'remote-node', 'ingress', 'health', 'init', 'unmanaged'] },
    ],
    egressDeny: [{ toEntities: ['all'] }],
  }
}

function renderCalicoSpec(namespace: string, selector: LabelSelector): object {
  const inNamespace: SelectorExpression = { key: calicoLabels.namespace, operator: 'In', values: [namespace] }
  return {
    order: isolationPriority,
    selector: printCalicoSelector([inNamespace, ...requirementsOf(selector)]),
    types: ['Ingress', 'Egress'],
    ingress: [{ action: 'Deny' }],
    egress: [{ action: 'Deny' }],
  }
}
