/** Prepares a policy for client-side `kubectl apply`, which merges fields and copies the manifest into an annotation. */

import { type JsonRecord, recordOf, recordsIn } from '#base/json'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { directions } from '#policies/access/access'
import { partAnnotation } from './compare-with-files'
import { maxAnnotationBytes, maxBytesOf } from './ownership'

/**
 * kubectl removes an omitted field only if its own copy of the manifest had it, so a rule from Helm would stay.
 * `null` removes the field in any case. An empty list would make the API server count each apply as a change.
 */
export function withEmptiedDirections(policy: RawObject): RawObject {
  const spec = recordOf(policy.value.spec)
  if (!hasOneSelector(policy)) return policy
  const emptied = directions.flatMap((direction) => (spec[direction] === undefined ? [[direction, null]] : []))
  return { ...policy, value: { ...policy.value, spec: { ...spec, ...Object.fromEntries(emptied) } } }
}

/** The kinds in which both directions are lists of rules that allow. */
function hasOneSelector({ kind, apiVersion, value }: RawObject): boolean {
  const isStandard = kind === 'NetworkPolicy' && apiVersion.startsWith('networking.k8s.io/')
  return (isStandard || /^(?:Application|Cilium\w*)NetworkPolicy$/.test(kind)) && value.spec !== undefined
}

type DirectedRule = { readonly direction: Direction; readonly rule: JsonRecord }

/** kubectl's JSON escapes more characters than ours. */
const safeBytes = maxAnnotationBytes * 0.9

const sizeOf = (value: unknown): number => maxBytesOf(JSON.stringify(value))

/** Returns policies that together allow the same, and that each fit into the annotation. The one with the original name is last. */
export function splitForKubectl(policy: RawObject): readonly RawObject[] {
  const { value } = policy
  const [metadata, spec] = [recordOf(value.metadata), recordOf(value.spec)]
  const room = safeBytes - sizeOf(metadata)
  if (!hasOneSelector(policy) || sizeOf(value) <= room) return [policy]
  const { ingress: _ingress, egress: _egress, ...shared } = spec
  const roomForRules = room - sizeOf({ ...value, spec: shared })
  const rules = directions.flatMap((direction) =>
    recordsIn(spec[direction]).flatMap((whole) => splitRule(whole, roomForRules).map((rule) => ({ direction, rule }))),
  )
  const parts = fillParts(rules, roomForRules).map((part, at) => {
    const lists = directions.map((direction) => [direction, rulesIn(part, direction)] as const)
    const own = { ...shared, ...Object.fromEntries(lists.filter(([, list]) => list.length > 0)) }
    const name = `${metadata.name}-part-${at + 1}`
    const marked = at === 0 ? metadata : { ...metadata, name, annotations: { [partAnnotation]: metadata.name } }
    return { ...policy, value: { ...value, metadata: marked, spec: own } }
  })
  return parts.length === 0 ? [policy] : parts.reverse()
}

function rulesIn(part: readonly DirectedRule[], wanted: Direction): readonly JsonRecord[] {
  return part.flatMap(({ direction, rule }) => (direction === wanted ? [rule] : []))
}

/** Halves the rule's list of peers. Cilium's `Requires` are conditions, which must stay together. */
function splitRule(rule: JsonRecord, room: number): readonly JsonRecord[] {
  if (sizeOf(rule) <= room) return [rule]
  const [field, peers] =
    Object.entries(rule).find(
      ([key, list]) => /^(?:from|to)(?!Ports|Requires)/.test(key) && Array.isArray(list) && list.length > 1,
    ) ?? []
  if (field === undefined || !Array.isArray(peers)) return [rule]
  const halves = [peers.slice(0, peers.length >> 1), peers.slice(peers.length >> 1)]
  return halves.flatMap((half) => splitRule({ ...rule, [field]: half }, room))
}

function fillParts(rules: readonly DirectedRule[], room: number): readonly (readonly DirectedRule[])[] {
  const parts: DirectedRule[][] = []
  let free = 0
  for (const directed of rules) {
    const size = sizeOf(directed.rule) + 1
    if (size > free) {
      parts.push([])
      free = room
    }
    parts.at(-1)?.push(directed)
    free -= size
  }
  return parts
}
