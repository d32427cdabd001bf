/** Which addresses in settings state a call, and which the pod may only pass on. */

import { groupBy } from '#base/group-by'
import type { Dependency, Resolution } from './dependency'

/** The name of such a setting says that its URL is for a browser. */
const linkSetting =
  /(?:^|[-_.])(?:docs?|documentation|help|support|terms|privacy|logo|link|home[-_]?page|(?:web)?site|frontend|callback|logout|root)[-_.]?(?:base[-_.]?)?(?:ur[il]|link)s?$|^-*(?:app|base|app[-_.]?base)[-_.]?url$/i

function isWebPort(port: number | string | undefined): boolean {
  return port === 80 || port === 443
}

/** Files and scripts are full of links to schemas and documentation, so such an external URL is weak evidence of a call. */
export function isWebAddressInText({ doubt }: Dependency, port: number | string | undefined): boolean {
  return doubt === 'in-text' && isWebPort(port)
}

/** Whether the setting states that a pod which has it calls the address. */
export function statesCall({ dependency, outcome }: Resolution): boolean {
  const { doubt, isPublished, direct = [], entrance, path, port } = dependency
  if (doubt === 'discovery' || doubt === 'idle' || isPublished) return false
  const isExternal = outcome.kind === 'external' || (!entrance && direct.some(({ kind }) => kind === 'address'))
  return !isExternal || !(isWebAddressInText(dependency, port) || (isWebPort(port) && linkSetting.test(path)))
}

/**
 * Returns the calls that a pod makes and that fail. If several workloads import or mount a ConfigMap whole, any one of them can
 * be the caller, so the call must fail for all.
 */
export function provenFailures(
  resolutions: readonly Resolution[],
  fails: (resolution: Resolution) => boolean,
): ReadonlySet<Resolution> {
  const isShared = ({ dependency }: Resolution): boolean =>
    dependency.isOfSeveral === true && dependency.doubt !== undefined
  const stated = resolutions.filter((one) => one.dependency.client.kind === 'workload' && statesCall(one))
  const bySetting = groupBy(stated.filter(isShared), ({ dependency: { from, path, target, port } }) =>
    JSON.stringify([from.kind, from.namespace, from.name, path, target, port]),
  )
  return new Set([
    ...stated.filter((one) => !isShared(one) && fails(one)),
    ...[...bySetting.values()].filter((users) => users.every(fails)).flat(),
  ])
}
