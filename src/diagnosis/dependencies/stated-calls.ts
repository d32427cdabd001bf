/** Which addresses in settings state a call, and which the pod may only pass on. */

import { groupBy } from '#base/group-by'
import { printIp } from '#base/ip'
import type { Context } from '#diagnosis/context/context'
import { classifyAddress } from '#flows/address'
import type { Dependency, Resolution } from './dependency'
import { queriedName } from './look-up'
import { podOfSet } from './pod-sets'
import { lookupsOfPod } from './proxied-lookups'
import { externalDenialOf } from './resolve-external'

const webScheme = /^(?:https?|wss?)$/

function isWebPort(port: number | string | undefined): boolean {
  return port === 80 || port === 443
}

/** Files and scripts are full of links to schemas and documentation, so such an external URL is weak evidence of a call. */
export function isWebAddressInText({ doubt }: Dependency, port: number | string | undefined): boolean {
  return doubt === 'in-text' && isWebPort(port)
}

/** Whether a browser could use the address, so that the pod may only pass it on. No browser resolves the name of a Service. */
function mayBeLink({ dependency, outcome, service }: Resolution): boolean {
  const { scheme, port, entrance, direct: [end] = [] } = dependency
  const isForBrowser = scheme === undefined ? port === undefined || isWebPort(port) : webScheme.test(scheme)
  if (!isForBrowser || entrance !== undefined) return false
  if (end?.kind === 'address')
    return classifyAddress(printIp(end.ip)) === 'internet' || isWebAddressInText(dependency, port)
  return outcome.kind === 'external' && service === undefined
}

/** Whether a toFQDNs rule of the pod shows that it is meant to call the name. */
function hasRuleForName(context: Context, resolution: Resolution): boolean {
  const { client } = resolution.dependency
  if (client.kind !== 'workload' || resolution.outcome.kind !== 'external') return false
  const lookups = lookupsOfPod(context, podOfSet(client.workload))
  if (lookups === undefined) return false
  const name = queriedName(context, resolution)
  if (!lookups.isNamed(name)) return false
  const isByPattern = lookups.isNamed(`other-${name}`)
  if (!isByPattern) return true
  // A pattern for a whole domain can be meant for other hosts on its own ports, so it counts only if DNS defeats it.
  const denial = externalDenialOf(context, resolution)
  return Boolean(denial?.lacksDnsRule ?? denial?.isOfLookup ?? denial?.isOfAutopath)
}

/** Whether the address could be a link, and no rule shows that the pod calls it. */
export function isUnprovenLink(context: Context, resolution: Resolution): boolean {
  return mayBeLink(resolution) && !hasRuleForName(context, resolution)
}

/** Whether the setting states that a pod which has it calls the address. */
function statesCall(context: Context, resolution: Resolution): boolean {
  const { client, doubt, isPublished } = resolution.dependency
  if (client.kind !== 'workload' || doubt === 'discovery' || doubt === 'idle' || isPublished) return false
  return !isUnprovenLink(context, resolution)
}

/**
 * Returns the calls that a pod makes and that fail. If several workloads import or mount a ConfigMap whole, any one of them can
 * be the caller, so the call must fail for all.
 */
export function provenFailures(
  context: Context,
  resolutions: readonly Resolution[],
  fails: (resolution: Resolution) => boolean,
): ReadonlySet<Resolution> {
  const isShared = ({ dependency }: Resolution): boolean =>
    dependency.isOfSeveral === true && dependency.doubt !== undefined
  const stated = resolutions.filter((one) => statesCall(context, one))
  const bySetting = groupBy(stated.filter(isShared), ({ dependency: { from, path, target, port } }) =>
    JSON.stringify([from.kind, from.namespace, from.name, path, target, port]),
  )
  return new Set([
    ...stated.filter((one) => !isShared(one) && fails(one)),
    ...[...bySetting.values()].filter((users) => users.every(fails)).flat(),
  ])
}
