/** The table of Calico's kinds. It is separate from the main table, because both have a NetworkPolicy. */
import { parsePrefixOrIp } from '#base/prefix'
import { addToDraftAs, type ClusterDraft } from '#objects/manifests/draft'
import { type CalicoObject, calicoGroups, type FailsafePort } from '#objects/model/calico'
import { keyOf, type Meta } from '#objects/model/meta'
import { enumAt, type Fields, hasField, mapAt, mapsAt, nameAt, portOrZeroAt, textsAt } from '../fields'
import { checkUnknownFields, parseUnlessRejected } from '../policy/policy-validation'
import { calicoPolicyKey, orderAt, parseCalicoPolicy, parseStagedPolicy } from './policy'
import { netsAt } from './rule'

type Parse = (root: Fields, meta: Meta, group: string) => CalicoObject | undefined

export type CalicoKindRow = {
  readonly isNamespaced: boolean
  /** True for a kind that is enforced. False for staged policies, and for objects that policies refer to. */
  readonly isPolicy: boolean
  readonly add: (root: Fields, meta: Meta, draft: ClusterDraft, group: string) => void
}

export const calicoKinds: ReadonlyMap<string, CalicoKindRow> = new Map([
  ['NetworkPolicy', { isNamespaced: true, isPolicy: true, add: addPolicy }],
  ['GlobalNetworkPolicy', { isNamespaced: false, isPolicy: true, add: addPolicy }],
  ['StagedNetworkPolicy', objectRow(true, parseStagedPolicy)],
  ['StagedGlobalNetworkPolicy', objectRow(false, parseStagedPolicy)],
  ['StagedKubernetesNetworkPolicy', objectRow(true, parseStagedPolicy)],
  ['NetworkSet', objectRow(true, parseNetworkSet)],
  ['GlobalNetworkSet', objectRow(false, parseNetworkSet)],
  ['Tier', objectRow(false, parseTier)],
  ['HostEndpoint', objectRow(false, parseHostEndpoint)],
  ['ClusterInformation', objectRow(false, parseClusterInformation)],
  ['FelixConfiguration', objectRow(false, parseFelixConfiguration)],
])

export function findCalicoKind(kind: string, group: string): CalicoKindRow | undefined {
  return calicoGroups.some((one) => one === group) ? calicoKinds.get(kind) : undefined
}

/** A dump can list one policy in both API groups, which is not a duplicate to report. */
function addPolicy(root: Fields, meta: Meta, draft: ClusterDraft, group: string): void {
  const policy = parseCalicoPolicy(root, meta, group)
  if (policy === undefined) return
  const key = calicoPolicyKey(meta, policy.tier)
  const earlier = draft.calicoPolicies.get(key)
  if (earlier?.group !== group) draft.calicoPolicies.set(key, policy)
  // Since Calico 3.32, `web` and `default.web` are different policies.
  else addToDraftAs(draft, draft.calicoPolicies, earlier.meta.name === meta.name ? key : `${key} ${meta.name}`, policy)
}

function objectRow(isNamespaced: boolean, parse: Parse): CalicoKindRow {
  const add: CalicoKindRow['add'] = (root, meta, draft, group) => {
    const object = parseUnlessRejected(root, () => parse(root, meta, group))
    if (object !== undefined) draft.calicoObjects.set(`${meta.kind} ${keyOf(meta)}`, object)
  }
  return { isNamespaced, isPolicy: false, add }
}

function parseNetworkSet(root: Fields, meta: Meta): CalicoObject {
  const spec = mapAt(root, 'spec')
  checkUnknownFields(spec, ['nets'])
  return { kind: 'set', meta, nets: netsAt(spec, 'nets') }
}

function parseTier(root: Fields, meta: Meta): CalicoObject {
  const spec = mapAt(root, 'spec')
  checkUnknownFields(spec, ['order', 'defaultAction'])
  const passes = enumAt(spec, 'defaultAction', ['Deny', 'Pass']) === 'Pass'
  return { kind: 'tier', meta, order: orderAt(spec), passes }
}

function parseHostEndpoint(root: Fields, meta: Meta): CalicoObject {
  const spec = mapAt(root, 'spec')
  checkUnknownFields(spec, ['node', 'interfaceName', 'expectedIPs', 'profiles', 'ports'])
  return {
    kind: 'host',
    meta,
    node: nameAt(spec, 'node') ?? '',
    interfaceName: nameAt(spec, 'interfaceName'),
    nets: netsAt(spec, 'expectedIPs'),
    profiles: textsAt(spec, 'profiles'),
    ports: mapsAt(spec, 'ports').map((port) => ({
      name: nameAt(port, 'name') ?? '',
      protocol: enumAt(port, 'protocol', ['TCP', 'UDP', 'SCTP']) ?? 'TCP',
      port: portOrZeroAt(port, 'port'),
    })),
  }
}

function parseClusterInformation(root: Fields, meta: Meta, group: string): CalicoObject {
  const minor = /^v?3\.(\d+)/.exec(nameAt(mapAt(root, 'spec'), 'calicoVersion') ?? '')?.[1]
  return { kind: 'version', meta, group, minor: minor === undefined ? undefined : Number(minor) }
}

function parseFelixConfiguration(root: Fields, meta: Meta): CalicoObject {
  const spec = mapAt(root, 'spec')
  const portsAt = (key: string): readonly FailsafePort[] | undefined =>
    hasField(spec, key)
      ? mapsAt(spec, key).map((entry) => ({
          protocol: (nameAt(entry, 'protocol') ?? 'TCP').toUpperCase(),
          port: portOrZeroAt(entry, 'port'),
          net: parsePrefixOrIp(nameAt(entry, 'net') ?? ''),
        }))
      : undefined
  const failsafe = { ingress: portsAt('failsafeInboundHostPorts'), egress: portsAt('failsafeOutboundHostPorts') }
  return { kind: 'felix', meta, failsafe, natOutgoingExclusions: nameAt(spec, 'natOutgoingExclusions') }
}
