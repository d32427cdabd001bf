/** Builds the manifests of a trial. */

import { sha256Hex } from '#base/hash'
import type { Family } from '#base/ip'
import { type Prefix, parsePrefix, printPrefix } from '#base/prefix'
import { subtractPrefixes } from '#base/subtract-prefixes'
import type { Direction } from '#network/policy/rules/policy-rule'
import { isEmptySelector, printSelector } from '#network/policy/selector-text'
import type { Labels } from '#objects/model/meta'
import type { LabelSelector } from '#objects/model/selector'
import { namespaceNameLabel } from '#policies/access/access'
import { renderSelector } from '#policies/rules/render-rule'
import {
  portsAnnotation,
  printSubject,
  subjectAnnotation,
  type TrialSubject,
  trialIdOf,
  trialLabel,
  untilAnnotation,
} from './trial-marks'
import { printPort, type TrialPort } from './trial-workloads'

export type TrialManifest = {
  readonly apiVersion: string
  readonly kind: string
  readonly metadata: {
    readonly name: string
    readonly namespace: string
    readonly labels: Labels
    readonly annotations: Labels
  }
  readonly spec: object
}

/** One direction of some pods. The subject's end opens to every peer, and a peer's end only to the subject. */
export type Opening = {
  readonly end: 'subject' | 'peer'
  readonly namespace: string
  readonly direction: Direction
  readonly selector: LabelSelector
}

export type WorkloadTrial = {
  readonly subject: TrialSubject
  readonly until: string
  readonly selector: LabelSelector
  readonly ports: readonly TrialPort[]
  readonly families: readonly Family[]
  readonly hasCiliumPolicies: boolean
  readonly excepted: Excepted | undefined
}

/** The ranges that the namespace's policies except, where that closes them for all rules. A rule must name each to open it. */
export type Excepted = Readonly<Record<Direction, readonly Prefix[]>>

/** Link-local addresses, and the IPv6 addresses at which AWS and Google Cloud serve metadata and credentials. */
export const closedCidrs: Readonly<Record<Family, readonly string[]>> = {
  ipv4: ['169.254.0.0/16'],
  ipv6: ['fe80::/10', 'fd00:ec2::/32', 'fd20:ce::254/128'],
}

/** Under Cilium, no `ipBlock` matches these. */
export const nodeEntities: readonly string[] = ['host', 'remote-node', 'kube-apiserver']

const allAddresses = { ipv4: '0.0.0.0/0', ipv6: '::/0' } as const
const networkPolicy = { apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy' } as const
/** Deployers apply in the order of names, so the trial is in place before a default deny of the same commit. */
const namePrefix = '00-trial'
const roles = { subject: { ingress: 'ingress', egress: 'egress' }, peer: { ingress: 'from', egress: 'to' } } as const

export function renderNamespaceTrial(namespace: string, until: string, excepted?: Excepted): TrialManifest {
  return {
    ...networkPolicy,
    metadata: { name: namePrefix, namespace, ...marksOf({ namespace }, until) },
    spec: {
      podSelector: {},
      policyTypes: ['Ingress', 'Egress'],
      ingress: [{}, ...ruleForRanges('from', excepted?.ingress)],
      egress: [{}, ...ruleForRanges('to', excepted?.egress)],
    },
  }
}

/** Each policy has one direction, because kube-router applies the rules of a policy with two to both. */
export function renderOpening(trial: WorkloadTrial, opening: Opening): readonly TrialManifest[] {
  const { end, namespace, direction } = opening
  const ports = trial.ports.map(printPort).join() || 'any'
  const metadata = {
    name: nameOf(trial, opening),
    namespace,
    ...marksOf(trial.subject, trial.until, { [portsAnnotation]: ports }),
  }
  const podSelector = renderSelector(opening.selector)
  const policyTypes = [direction === 'ingress' ? 'Ingress' : 'Egress']
  const policy = {
    ...networkPolicy,
    metadata,
    spec: { podSelector, policyTypes, [direction]: renderRules(trial, opening) },
  }
  if (!trial.hasCiliumPolicies || end !== 'subject' || direction !== 'egress') return [policy]
  const spec = { endpointSelector: podSelector, egress: [{ toEntities: nodeEntities }] }
  return [policy, { apiVersion: 'cilium.io/v2', kind: 'CiliumNetworkPolicy', metadata, spec }]
}

function renderRules(trial: WorkloadTrial, { end, direction }: Opening): readonly object[] {
  const { subject, selector, ports, families, excepted } = trial
  const declared = ports.length === 0 ? {} : { ports }
  if (end === 'peer') {
    const namespaceSelector = { matchLabels: { [namespaceNameLabel]: subject.namespace } }
    const peers = [{ namespaceSelector, podSelector: renderSelector(selector) }]
    return [direction === 'ingress' ? { from: peers } : { to: peers, ...declared }]
  }
  if (direction === 'ingress')
    return [declared, ...ruleForRanges('from', excepted?.ingress).map((rule) => ({ ...rule, ...declared }))]
  const blocks = families.flatMap((family) => {
    if (excepted === undefined) return { ipBlock: { cidr: allAddresses[family], except: closedCidrs[family] } }
    const ranges = [...prefixesOf([allAddresses[family]]), ...excepted.egress.filter(({ ip }) => ip.family === family)]
    return blocksOf(ranges.flatMap((range) => subtractPrefixes(range, prefixesOf(closedCidrs[family]))))
  })
  return [{ to: [{ namespaceSelector: {} }, ...blocks] }]
}

export function ruleForRanges(key: 'from' | 'to', ranges: readonly Prefix[] = []): readonly object[] {
  return ranges.length === 0 ? [] : [{ [key]: blocksOf(ranges) }]
}

function blocksOf(ranges: readonly Prefix[]): readonly object[] {
  return [...new Set(ranges.map(printPrefix))].map((cidr) => ({ ipBlock: { cidr } }))
}

function prefixesOf(cidrs: readonly string[]): readonly Prefix[] {
  return cidrs.flatMap((cidr) => parsePrefix(cidr)?.prefix ?? [])
}

/** A second run gives the same names, so that applying it extends the trial. */
function nameOf(trial: WorkloadTrial, { end, direction, selector }: Opening): string {
  const name = `${namePrefix}-${roles[end][direction]}-${trialIdOf(trial.subject)}`
  const isWhole = end === 'peer' ? isEmptySelector(selector) : selector === trial.selector
  return isWhole ? name : `${name}-${sha256Hex(printSelector(selector), 8).toLowerCase()}`
}

function marksOf(
  subject: TrialSubject,
  until: string,
  annotations: Labels = {},
): Pick<TrialManifest['metadata'], 'labels' | 'annotations'> {
  return {
    labels: { [trialLabel]: trialIdOf(subject) },
    annotations: { [untilAnnotation]: until, [subjectAnnotation]: printSubject(subject), ...annotations },
  }
}
