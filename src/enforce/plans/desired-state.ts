/** The desired state of a node's workload and edge interfaces. */
import { getOrAdd } from '#base/get-or-add'
import { compareText } from '#base/text'
import type { CompiledTrafficPolicy } from '#enforce/bpf/traffic-policy/compile-policy'
import { compiledDefaultDenyAll, defaultDenyAll } from '#enforce/bpf/traffic-policy/default-deny-all'
import type { Direction } from '#enforce/bpf/traffic-policy/entry'
import { compareBindings } from '#enforce/bpf/traffic-policy/lint-traffic-policies'
import type { Cluster } from '#objects/model/cluster'
import { keyOf, type Meta } from '#objects/model/meta'
import {
  type EdgeAttachment,
  type TrafficPolicy,
  type TrafficPolicyBinding,
  uidOf,
  type VpcAttachment,
} from '#objects/model/traffic-policy/traffic-policy'
import { isAdmitted, whyNotAdmitted } from './edge-admission'
import { resolveReference } from './resolve-reference'

/** The desired policy of one direction. */
export type DesiredPolicy =
  | {
      readonly kind: 'policy'
      readonly name: string
      /** Absent for the built-in policy. */
      readonly namespace?: string
      readonly compiled: CompiledTrafficPolicy
      /** Set if the manifest has no `generation`. A changed compile result then means an edit, and not a new compiler version. */
      readonly isUnnumbered: boolean
      /** The built-in policy applies because no binding was found. The binding could be among unread objects. */
      readonly lacksBinding?: true
    }
  | {
      readonly kind: 'uncompilable'
      readonly name: string
      readonly namespace: string
      readonly uid: string
      readonly message: string
    }
  /** No policy can be bound, because the reference does not resolve or the EdgeAttachment is not admitted. */
  | { readonly kind: 'nothing'; readonly message: string; readonly absent?: MissingPolicyInfo }

/** A referenced object is missing. After a partial read, it may still exist. */
export type MissingPolicyInfo = {
  /** The UIDs of policies that exist under other names, and so cannot be the missing one. */
  readonly others: ReadonlySet<string>
}

export type DesiredDirections = Readonly<Record<Direction, DesiredPolicy>>

/** The TrafficPolicyBinding whose status reports on this interface. */
export type BindingOfInterface = {
  readonly namespace: string
  readonly name: string
  readonly uid?: string
  readonly generation: number
}

export type DesiredInterface = {
  readonly kind: 'VPCAttachment' | 'EdgeAttachment'
  readonly namespace: string
  readonly attachment: string
  /** The VPC name, or an empty string if it is not known. */
  readonly vpc: string
  /** The device name, once the attachment's status has it. */
  readonly interface?: string
  /** The interface belongs to an annotated pod. */
  readonly isPod?: true
  /** Why there is no interface, from the attachment's Attached condition. */
  readonly whyUnattached?: string
  /** Why inbound packets may bypass the interface, from the same condition. */
  readonly ingressDoubt?: string
  /** The attachment that owns the interface instead, as `Kind namespace/name`. */
  readonly takenBy?: string
  /** Absent without a binding, and for edge links, which have no status. */
  readonly binding?: BindingOfInterface
  readonly directions: DesiredDirections
}

/** The kinds that define the desired state of a node's interfaces. */
export type TrafficObjects = Pick<
  Cluster,
  'trafficPolicies' | 'trafficPolicyBindings' | 'vpcAttachments' | 'edgeServices' | 'edgeAttachments'
>

type Draft = DesiredInterface & { readonly created: string }

/** Lists interfaces in object order, with workload attachments before edge links. */
export function desiredStateOfNode(objects: TrafficObjects, node: string): readonly DesiredInterface[] {
  const wanted = resolverOf(objects)
  const bindings = bindingsByAttachment(objects)
  const isHere = ({ status }: { readonly status?: { readonly node?: string } }): boolean => status?.node === node
  const workloads = [...objects.vpcAttachments.values()]
    .filter(isHere)
    .map((attachment) => workloadOf(attachment, { wanted, binding: bindings.get(keyOf(attachment.meta)) }))
  const edges = [...objects.edgeAttachments.values()]
    .filter(isHere)
    .map((attachment) => edgeOf(attachment, objects, wanted))
  return settleClaims([...workloads, ...edges])
}

type Resolver = (namespace: string, reference: { readonly name: string } | undefined) => DesiredPolicy

/** Each policy is compiled once, however many interfaces it is bound to. */
function resolverOf(objects: TrafficObjects): Resolver {
  const known = new Map<string, DesiredPolicy>()
  const uids = [...objects.trafficPolicies.values()].map(({ meta }) => uidOf(meta))
  const absent: MissingPolicyInfo = { others: new Set([...uids, defaultDenyAll.uid]) }
  return (namespace, reference) => {
    const key = `${namespace}/${reference?.name ?? ''}`
    return getOrAdd(known, key, () => wantedOf({ objects, absent }, namespace, reference))
  }
}

const builtIn = {
  kind: 'policy',
  name: defaultDenyAll.name,
  compiled: compiledDefaultDenyAll,
  isUnnumbered: false,
} as const satisfies DesiredPolicy

const withoutBinding: DesiredPolicy = { ...builtIn, lacksBinding: true }

type ResolverContext = { readonly objects: TrafficObjects; readonly absent: MissingPolicyInfo }

function wantedOf(
  { objects, absent }: ResolverContext,
  namespace: string,
  reference: { readonly name: string } | undefined,
): DesiredPolicy {
  const resolution = resolveReference(objects, namespace, reference)
  switch (resolution.kind) {
    case 'default':
      return builtIn
    case 'policy':
      return policyOf(resolution.policy, resolution.compiled)
    case 'invalid': {
      const { meta } = resolution.policy
      const { message } = resolution
      return { kind: 'uncompilable', name: meta.name, namespace: meta.namespace, uid: uidOf(meta), message }
    }
    case 'missing':
      return { kind: 'nothing', message: resolution.message, absent }
    case 'foreign':
      return { kind: 'nothing', message: resolution.message }
  }
  return resolution satisfies never
}

function policyOf({ meta }: TrafficPolicy, compiled: CompiledTrafficPolicy): DesiredPolicy {
  const isUnnumbered = meta.assumed.includes('metadata.generation')
  return { kind: 'policy', name: meta.name, namespace: meta.namespace, compiled, isUnnumbered }
}

/** If two bindings name one attachment, the older one wins and nodes ignore the other. */
function bindingsByAttachment({ trafficPolicyBindings }: TrafficObjects): ReadonlyMap<string, TrafficPolicyBinding> {
  const counting = new Map<string, TrafficPolicyBinding>()
  for (const binding of [...trafficPolicyBindings.values()].sort(compareBindings)) {
    const { meta, spec } = binding
    const key = `${meta.namespace}/${spec?.vpcAttachmentRef.name}`
    if (spec !== undefined && !counting.has(key)) counting.set(key, binding)
  }
  return counting
}

type WorkloadContext = { readonly wanted: Resolver; readonly binding: TrafficPolicyBinding | undefined }

function workloadOf({ meta, spec, status }: VpcAttachment, { wanted, binding }: WorkloadContext): Draft {
  const directionOf = (reference: { readonly name: string } | undefined): DesiredPolicy =>
    binding === undefined ? withoutBinding : wanted(meta.namespace, reference)
  const attached = status?.conditions?.find((one) => one.type === 'Attached')
  return {
    ...(attached?.status === 'False' && { whyUnattached: attached.message }),
    ...(attached?.reason === 'MayBeBypassed' && { ingressDoubt: attached.message }),
    ...(status?.podUid !== undefined && { isPod: true }),
    ...identityOf(meta, status?.hostInterface),
    kind: 'VPCAttachment',
    vpc: spec?.vpc?.name ?? status?.vpc ?? '',
    ...(binding !== undefined && { binding: bindingOf(binding) }),
    directions: {
      ingress: directionOf(binding?.spec?.ingressPolicyRef),
      egress: directionOf(binding?.spec?.egressPolicyRef),
    },
  }
}

function bindingOf({ meta, generation }: TrafficPolicyBinding): BindingOfInterface {
  const { namespace, name, uid } = meta
  return { namespace, name, ...(uid !== undefined && { uid }), generation }
}

/** An EdgeService that could not be read could refer to any policy. */
const anyPolicy: MissingPolicyInfo = { others: new Set() }

/** Policies resolve only in the service's namespace, never in the provider's. */
function edgeOf(attachment: EdgeAttachment, { edgeServices }: TrafficObjects, wanted: Resolver): Draft {
  const { meta, spec, status } = attachment
  const { namespace = '', name = '' } = spec?.serviceRef ?? {}
  const service = edgeServices.get(`${namespace}/${name}`)
  const closed = whyNotAdmitted(attachment, service)
  const absent = service === undefined && isAdmitted(attachment) ? { absent: anyPolicy } : {}
  const policies = service?.spec?.trafficPolicy
  const directionOf = (reference: { readonly name: string } | undefined): DesiredPolicy =>
    closed === undefined ? wanted(namespace, reference) : { kind: 'nothing', message: closed, ...absent }
  return {
    ...identityOf(meta, status?.hostInterface),
    kind: 'EdgeAttachment',
    vpc: service?.spec?.vpcRef.name ?? '',
    directions: { ingress: directionOf(policies?.ingressPolicyRef), egress: directionOf(policies?.egressPolicyRef) },
  }
}

function identityOf(meta: Meta, hostInterface: string | undefined) {
  return {
    namespace: meta.namespace,
    attachment: meta.name,
    created: meta.creationTimestamp ?? '',
    ...(hostInterface !== undefined && { interface: hostInterface }),
  }
}

/** If several attachments claim an interface, the oldest wins, and then the first by name. */
function settleClaims(drafts: readonly Draft[]): readonly DesiredInterface[] {
  const holders = new Map<string, Draft>()
  for (const draft of [...drafts].sort(compareClaims)) {
    if (draft.interface !== undefined && !holders.has(draft.interface)) holders.set(draft.interface, draft)
  }
  return drafts.map(({ created: _, ...draft }) => {
    const holder = holders.get(draft.interface ?? '')
    if (holder === undefined || claimOf(holder) === claimOf(draft)) return draft
    return { ...draft, takenBy: claimOf(holder) }
  })
}

function compareClaims(one: Draft, other: Draft): number {
  return compareText(one.created, other.created) || compareText(claimOf(one), claimOf(other))
}

function claimOf({ kind, namespace, attachment }: DesiredInterface): string {
  return `${kind} ${namespace}/${attachment}`
}
