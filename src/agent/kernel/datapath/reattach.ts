/** Reattaches programs that another process removed, for example by deleting the clsact qdisc. */
import { Failure } from '#base/failure'
import { directions } from '#enforce/bpf/traffic-policy/entry'
import { listPins } from '../bpf/bpffs'
import { insideNamespace } from '../netlink/network-namespace'
import { listInterfaces, type NetworkInterface } from '../netlink/rtnetlink'
import {
  type AttachedInterface,
  attachDirection,
  attachInterface,
  findLiveLink,
  hasProgramOnHook,
  hookOf,
  type InterfaceContext,
  pinName,
} from './interfaces'
import { locateInterface } from './locate-interface'

/**
 * Restores missing programs on an interface. If one program is left, the interface keeps its policies. If both clsact
 * filters are gone, it may be a new interface, so it denies all traffic until a policy is published. Returns false if
 * nothing was reattached.
 */
export function reattach(tools: InterfaceContext, held: AttachedInterface): boolean {
  const { native } = tools.bpf
  const place = locateInterface(tools.bpf, held, findLiveLink(tools, held.slot))
  if (place === undefined) return false
  try {
    return insideNamespace(native, place.namespacePath, () => {
      const link = listInterfaces(native).find(({ name }) => name === place.name)
      return link !== undefined && hookHere(tools, held, link)
    })
  } catch (error) {
    // The interface was deleted or the hook is unavailable, so it is reported as not attached.
    if (error instanceof Failure) return false
    throw error
  }
}

function hookHere(tools: InterfaceContext, held: AttachedInterface, link: NetworkInterface): boolean {
  const missing = directions.filter((direction) => !hasProgramOnHook(tools, held, hookOf(direction, held.side)))
  if (missing.length < directions.length) {
    for (const direction of missing) attachDirection(tools, held, { request: held, link, direction })
    return true
  }
  // Applies only to clsact. With TCX, two dead links mean that the interface is gone.
  if (!hasFilterPins(tools, held) || link.name !== held.name) return false
  attachInterface(tools, { name: link.name, side: held.side, vpc: held.vpc })
  return true
}

function hasFilterPins({ directories }: InterfaceContext, { slot }: AttachedInterface): boolean {
  const pinned = listPins(directories.programs)
  return directions.every((hook) => pinned.includes(pinName(slot, hook)))
}
