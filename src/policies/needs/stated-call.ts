/** Whether a setting states a connection, as an environment variable with the address of its server does. */

import type { Need } from './need'

export function isStatedCall(need: Need): boolean {
  const { reasons, bundle, source, target, uses } = need
  const isToItself = source.owner === target.owner && source.owner?.running.size === 1
  if (reasons.size === 0 || bundle?.isStandard) return false
  return isToItself ? uses.some(({ namesOwn }) => namesOwn === 'replicas') : !isOwnPublicUrl(need)
}

/** True if every setting that declares a connection has only the client's own public URL. */
export function isOwnPublicUrl({ uses }: Need): boolean {
  const declared = uses.filter(({ declaration }) => declaration !== undefined)
  return declared.length > 0 && declared.every(({ namesOwn }) => namesOwn === 'route')
}
