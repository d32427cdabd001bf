/** The fields of a policy that a line can express. Any other field keeps the policy from being imported. */

import { isRecord, recordOf, recordsIn } from '#base/json'
import type { RawObject } from '#objects/manifests/text/raw-object'
import type { AccessEnd } from '#policies/access/access'
import { directions, peerSideOf, podsIn } from '#policies/access/access'
import type { EditablePolicy } from '#policies/access/access-of'
import { accessOf, subjectOfPolicy } from '#policies/access/access-of'
import { isSameEnd } from '#policies/access/beyond'
import { isolatedDirectionsOf } from '#policies/reconcile/target-of-files'
import { wordOfEnd } from '#policies/store/lines/end-word'
import { isPrintablePort } from '#policies/store/lines/row'

/** A map lists the keys of an object, or of each object in a list. */
type Shape = 'any' | { readonly [key: string]: Shape }

const selector: Shape = { matchLabels: 'any', matchExpressions: { key: 'any', operator: 'any', values: 'any' } }
const block: Shape = { cidr: 'any', except: 'any' }
const port: Shape = { port: 'any', endPort: 'any', protocol: 'any' }
const peer: Shape = { podSelector: selector, namespaceSelector: selector, ipBlock: block }
const name: Shape = { matchName: 'any', matchPattern: 'any' }
const icmps: Shape = { fields: { family: 'any', type: 'any' } }

const standardSpec: Shape = {
  podSelector: selector,
  policyTypes: 'any',
  ingress: { from: peer, ports: port },
  egress: { to: peer, ports: port },
}

const ciliumSpec: Shape = {
  description: 'any',
  endpointSelector: selector,
  enableDefaultDeny: { ingress: 'any', egress: 'any' },
  ingress: {
    fromEndpoints: selector,
    fromCIDR: 'any',
    fromCIDRSet: block,
    fromEntities: 'any',
    toPorts: { ports: port },
    icmps,
  },
  egress: {
    toEndpoints: selector,
    toCIDR: 'any',
    toCIDRSet: block,
    toEntities: 'any',
    toFQDNs: name,
    toPorts: { ports: port, rules: { dns: name } },
    icmps,
  },
}

/** Returns the path of the first field that no line can express. With `becomesCilium`, the lines compile to Cilium's kind. */
export function findUnsupportedField(
  { value }: RawObject,
  policy: EditablePolicy,
  becomesCilium = false,
): string | undefined {
  const isCilium = 'specs' in policy
  if (isCilium && value.specs !== undefined) return 'specs'
  return [
    ...pathsBeyond(value.spec, isCilium ? ciliumSpec : standardSpec, 'spec'),
    ...(isCilium ? pathsWithOwnMeaning(recordOf(value.spec), policy) : []),
    ...(selectsOwnPods(policy) ? [] : ['spec.endpointSelector']),
    ...accessOf([policy]).flatMap((rule) => [
      ...(hasWord(rule[peerSideOf(rule)], isCilium || becomesCilium) ? [] : [rule.peerPath]),
      ...(rule.ports.every(isPrintablePort) && rule.lookups?.length !== 0 ? [] : [rule.portPath]),
    ]),
  ][0]
}

function pathsBeyond(value: unknown, shape: Shape, path: string): readonly string[] {
  if (shape === 'any') return []
  if (Array.isArray(value)) return value.flatMap((item, at) => pathsBeyond(item, shape, `${path}[${at}]`))
  return Object.entries(isRecord(value) ? value : {}).flatMap(([key, field]) => {
    const inner = Object.hasOwn(shape, key) ? shape[key] : undefined
    return inner === undefined ? `${path}.${key}` : pathsBeyond(field, inner, `${path}.${key}`)
  })
}

/** Cilium gives these forms another meaning than the rule that would be printed for them. */
function pathsWithOwnMeaning(spec: Readonly<Record<string, unknown>>, policy: EditablePolicy): readonly string[] {
  return directions.flatMap((direction) => {
    const isolates = isolatedDirectionsOf(policy).includes(direction)
    const rules = recordsIn(spec[direction])
    const wanted = recordOf(spec.enableDefaultDeny)[direction] ?? isolates
    const ofRules = rules.flatMap((rule, at) => {
      // An empty list of peers admits nobody, and a port without a number also admits ICMP.
      const emptyLists = Object.keys(rule).filter((key) => Array.isArray(rule[key]) && rule[key].length === 0)
      const hasPortWithoutNumber = recordsIn(rule.toPorts).some(
        ({ ports }) => recordsIn(ports).length === 0 || recordsIn(ports).some((one) => Number(one.port ?? 0) === 0),
      )
      const keys = [...(Object.keys(rule).length > 1 ? emptyLists : []), ...(hasPortWithoutNumber ? ['toPorts'] : [])]
      return keys.map((key) => `spec.${direction}[${at}].${key}`)
    })
    return wanted === isolates && isolates === rules.length > 0 ? ofRules : ['spec.enableDefaultDeny']
  })
}

function selectsOwnPods(policy: EditablePolicy): boolean {
  const subject = subjectOfPolicy(policy)
  return (
    subject?.kind === 'pods' &&
    isSameEnd(subject, podsIn(policy.meta.namespace, subject.pods)) &&
    wordOfEnd(subject) !== undefined
  )
}

/** Cilium also matches identities that are not pods with a selector that only excludes namespaces (cilium#46949). */
function hasWord(end: AccessEnd, isCilium: boolean): boolean {
  if (end.kind === 'other' || wordOfEnd(end) === undefined) return false
  if (end.kind !== 'pods' || !isCilium) return true
  const { matchLabels, matchExpressions } = end.namespaces
  return (
    matchExpressions.length === 0 ||
    Object.keys(matchLabels).length > 0 ||
    matchExpressions.some(({ operator }) => operator === 'In' || operator === 'Exists')
  )
}
