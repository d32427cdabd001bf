/** An agent's status for a binding, as a server-side apply body or a status file. */

import { isRecord } from '#base/json'
import { validateAgainstSchema } from '#objects/manifests/kinds/validate-against-schema'
import { type SpecProblem, trafficGroup, trafficVersion } from '#objects/model/traffic-policy/traffic-policy'
import {
  type TrafficPolicyBindingStatus,
  trafficPolicyBindingKind,
} from '#objects/model/traffic-policy/traffic-policy-binding-schema'

/** One node's entry in `status.nodes`. Only that node writes it. */
export type NodeStatusEntry = NonNullable<TrafficPolicyBindingStatus['nodes']>[number]

export type StatusPatch = {
  readonly apiVersion: string
  readonly kind: string
  readonly metadata: StatusObject
  readonly status: { readonly nodes: readonly NodeStatusEntry[] }
}

/** With `uid`, a patch does not apply to a recreated object of the same name. */
export type StatusObject = { readonly namespace: string; readonly name: string; readonly uid?: string }

export function fieldManagerOf(node: string): string {
  return `portolan-agent/${node}`
}

export function printStatusPatch({ namespace, name, uid }: StatusObject, entry: NodeStatusEntry): StatusPatch {
  return {
    apiVersion: `${trafficGroup}/${trafficVersion}`,
    kind: trafficPolicyBindingKind.kind,
    metadata: { namespace, name, ...(uid !== undefined && { uid }) },
    status: { nodes: [entry] },
  }
}

/** The file's path in the status directory: `portolan-agent-NODE/trafficpolicybindings/NAMESPACE/NAME.json`. */
export function statusFilePath(node: string, { namespace, name }: StatusObject): string {
  return `${statusDirectoryOf(node)}/${asDirectory(namespace)}/${name}.json`
}

/** Escapes leading dots, so that a namespace from a manifest file cannot escape the status directory. */
function asDirectory(namespace: string): string {
  return namespace.replace(/^\.+/, (dots) => '%2E'.repeat(dots.length))
}

/** The directory of one agent's status files, named after its field manager. */
export function statusDirectoryOf(node: string): string {
  return `${fieldManagerOf(node).replaceAll('/', '-')}/${trafficPolicyBindingKind.plural}`
}

export type ParsedStatusPatch =
  | { readonly kind: 'patch'; readonly patch: StatusPatch }
  | { readonly kind: 'refused'; readonly problems: readonly SpecProblem[] }

/** `value` is the file's parsed JSON. */
export function readStatusPatch(value: unknown): ParsedStatusPatch {
  if (!isRecord(value)) return refuse([{ path: '', message: 'it is not an object', hint: 'delete the file' }])
  const { metadata } = value
  const names = isRecord(metadata) ? metadata : {}
  const { namespace, name, uid } = names
  if (typeof namespace !== 'string' || typeof name !== 'string' || value.kind !== trafficPolicyBindingKind.kind) {
    const message = `it names no ${trafficPolicyBindingKind.kind}`
    return refuse([{ path: 'metadata', message, hint: 'delete the file' }])
  }
  const problems: SpecProblem[] = []
  const status = validateAgainstSchema(trafficPolicyBindingKind.status, value.status, 'status', {
    problems: problems,
    isStrict: true,
  })
  if (problems.length > 0) return refuse(problems)
  const { nodes = [] } = status as TrafficPolicyBindingStatus
  const [entry, ...others] = nodes
  if (entry === undefined || others.length > 0) {
    const message = `it has ${nodes.length} entries instead of one`
    return refuse([{ path: 'status.nodes', message, hint: 'delete the file' }])
  }
  const object = { namespace, name, ...(typeof uid === 'string' && { uid }) }
  return { kind: 'patch', patch: printStatusPatch(object, entry) }
}

function refuse(problems: readonly SpecProblem[]): ParsedStatusPatch {
  return { kind: 'refused', problems }
}
