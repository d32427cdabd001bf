/** `entrance-changed`: a change takes a host or a fixed address from outside clients. No setting declares those clients. */

import { recordOf, recordsIn } from '#base/json'
import { joinWithLimit } from '#base/text'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { viewOf } from '#policies/assessment/namespace-view'
import { keyOfObject, namespaceOf, refOfManifest } from '#policies/files/policy-manifest'
import type { Item } from '#policies/items/item'
import type { Change } from '../assess-change'
import { hasUnreadChange } from '../compare-sides'
import { riskItem } from '../risk-item'
import type { ChangeSide } from '../side'

/** `lost` has the host names, or the former values of the fields that fix an address. */
export type EntranceChanged = {
  readonly kind: 'entrance-changed'
  readonly cause: 'route' | 'address'
  readonly object: string
  readonly lost: readonly string[]
}

/** An edit of a way in from outside the cluster. `fields` is empty if the change deletes the object. */
export type EntranceEdit = { readonly object: string; readonly fields: readonly string[] }

export function changedEntranceItems(change: Change, namespace: string): readonly Item<EntranceChanged>[] {
  // What was not read can have the route, and has an item of its own.
  if (!change.withObjects.has(namespace) || hasUnreadChange(change, namespace)) return []
  const own = objectsOf(change.base).filter((object) => namespaceOf(object) === namespace)
  return own.flatMap((old) => {
    const cause = old.kind === 'Service' ? 'address' : 'route'
    const lost = cause === 'address' ? lostAddresses(change, old) : lostHosts(change, old)
    if (lost.length === 0) return []
    const object = keyOfObject(old)
    return riskItem<EntranceChanged>(viewOf(change.after.enforced, namespace), {
      kind: 'unseen',
      meaning: `changed entrance ${object}`,
      extent: lost,
      title:
        cause === 'address'
          ? `${object} gets another outside address`
          : `${object} no longer serves ${joinWithLimit(lost, 3)}`,
      situation: { kind: 'entrance-changed', cause, object, lost },
    })
  })
}

/** Lists the exposed Services whose addresses or accepted clients the change edits, and the routes that it deletes or takes a host from. */
export function entranceEditsOf({ base, head, withObjects }: Change): readonly EntranceEdit[] {
  if (withObjects.size === 0) return []
  const next = new Map(objectsOf(head).map((object) => [keyOfObject(object), object]))
  return objectsOf(base).flatMap((old) => {
    const object = keyOfObject(old)
    const successor = next.get(object)
    if (isRoute(old)) {
      if (successor === undefined) return { object, fields: [] }
      return hostsOf(old).every((host) => hostsOf(successor).includes(host)) ? [] : { object, fields: ['hosts'] }
    }
    if (successor === undefined || ![old, successor].some(isLoadBalancer)) return []
    const [before, after] = [exposureOf(old), exposureOf(successor)]
    const fields = [...new Set([...before.keys(), ...after.keys()])].filter((key) => before.get(key) !== after.get(key))
    return fields.length === 0 ? [] : { object, fields }
  })
}

const objectsOf = ({ deployed }: ChangeSide): readonly RawObject[] => deployed?.objects ?? []
const isRoute = ({ kind }: RawObject): boolean => kind === 'Ingress' || kind === 'HTTPRoute'

function isLoadBalancer({ kind, value }: RawObject): boolean {
  return kind === 'Service' && recordOf(value.spec).type === 'LoadBalancer'
}

/** Load balancers take their address from a field, or from an annotation that is named after it. */
const fixesAddress = /loadBalancer(?:IPs?|Class)$|[/-](?:ips|ipv[46]|ip-addresses|eip-allocations)$/i

function exposureOf({ value }: RawObject): ReadonlyMap<string, string> {
  const { type, loadBalancerIP, loadBalancerClass, loadBalancerSourceRanges } = recordOf(value.spec)
  const annotations = Object.entries(recordOf(recordOf(value.metadata).annotations))
  const fields = [
    ...Object.entries({ type, loadBalancerIP, loadBalancerClass, loadBalancerSourceRanges }),
    ...annotations.filter(([key]) => fixesAddress.test(key) || /load-?balancer/i.test(key)),
  ]
  return new Map(fields.flatMap(([key, own]) => (own === undefined || own === null ? [] : [[key, String(own)]])))
}

/** An address that moves to another field stays the same. */
function lostAddresses({ head }: Change, old: RawObject): readonly string[] {
  const next = isLoadBalancer(old) && objectsOf(head).find((object) => keyOfObject(object) === keyOfObject(old))
  if (!next) return []
  const addressesOf = (service: RawObject): readonly string[] =>
    [...exposureOf(service)].flatMap(([key, text]) => (fixesAddress.test(key) ? text.split(/[ ,]+/) : []))
  const kept = isLoadBalancer(next) ? addressesOf(next) : []
  return addressesOf(old).filter((address) => !kept.includes(address))
}

/** The hosts that no route has after the change, unless their Services go too. */
function lostHosts({ base, head, before }: Change, old: RawObject): readonly string[] {
  if (!isRoute(old) || objectsOf(head).some((object) => keyOfObject(object) === keyOfObject(old))) return []
  const servicesOf = (side: ChangeSide): ReadonlySet<unknown> =>
    new Set(
      side.deployed?.services.flatMap(({ name, namespace }) =>
        namespace === refOfManifest(old).namespace ? name : [],
      ),
    )
  const [former, remaining] = [servicesOf(base), servicesOf(head)]
  if (backendsOf(old).every((name) => former.has(name) && !remaining.has(name))) return []
  const written = new Set(objectsOf(base).map(keyOfObject))
  const others = [...before.enforced.context.cluster.routes].filter(([key]) => !written.has(key))
  const served = new Set([
    ...objectsOf(head).filter(isRoute).flatMap(hostsOf),
    ...others.flatMap(([, { hostnames = [] }]) => hostnames),
  ])
  return hostsOf(old).filter((host) => !served.has(host))
}

function hostsOf({ kind, value }: RawObject): readonly string[] {
  const { rules, hostnames } = recordOf(value.spec)
  const hosts = kind === 'Ingress' ? recordsIn(rules).map(({ host }) => host) : [hostnames].flat()
  const named = hosts.filter((host) => typeof host === 'string')
  return named.length === 0 ? ['any host'] : [...new Set(named)]
}

function backendsOf({ value }: RawObject): readonly unknown[] {
  const { rules, defaultBackend } = recordOf(value.spec)
  const ofIngress = [
    defaultBackend,
    ...recordsIn(rules).flatMap(({ http }) => recordsIn(recordOf(http).paths).map(({ backend }) => backend)),
  ]
  return [
    ...ofIngress.flatMap((backend) => recordOf(recordOf(backend).service).name ?? []),
    ...recordsIn(rules).flatMap(({ backendRefs }) => recordsIn(backendRefs).map(({ name }) => name)),
  ]
}
