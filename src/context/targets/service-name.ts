/** Parses `NS/NAME` arguments and reports unknown Services. */

import { didYouMean } from '#base/closest-name'
import { compareText, joinWithLimit } from '#base/text'
import type { Cluster } from '#model/cluster'
import type { Service } from '#model/service'
import { QueryError } from '../query-error'

/** Adds the given namespace to a bare name. `svc/NAME` is accepted, as in kubectl. */
export function withNamespacePrefix(text: string, namespace = 'default'): string {
  const parts = text.replace(/^([^/]+\/)?(?:svc|services?)\//i, '$1').split('/')
  if (parts.length > 2 || parts.some((part) => part === '')) {
    throw new QueryError('usage.bad-argument', `"${text}" is not a Service name; write NAMESPACE/NAME`)
  }
  return parts.length === 2 ? parts.join('/') : `${namespace}/${parts.join('')}`
}

export function requireService(cluster: Cluster, key: string): Service {
  const service = cluster.services.get(key)
  if (service !== undefined) return service
  const [namespace = '', name = ''] = key.split('/')
  const names = [...cluster.services.keys()].sort(compareText)
  const near = names.filter((other) => other.endsWith(`/${name}`) || other.startsWith(`${namespace}/`))
  const known =
    near.length > 0
      ? `there are ${joinWithLimit(near)}`
      : `the input has ${names.length} Services, none in namespace ${namespace}`
  throw new QueryError('usage.not-found', `no Service is named ${key}${didYouMean(key, names) ?? `: ${known}`}`)
}
