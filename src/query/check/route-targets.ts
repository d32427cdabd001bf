/** Checks the Gateways that a route in manifests attaches to, and the Istio subsets that it sends to. */

import { allRoutes } from '#analysis/service/check-routes'
import { selectedPods } from '#analysis/service/cluster-index'
import type { Finding } from '#base/finding'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { isOneEditApart } from '#base/one-edit-apart'
import { joinWithLimit } from '#base/text'
import type { Cluster } from '#model/cluster'
import { keyOf, labelsMatchSelector, refOf } from '#model/meta'
import { platformObjectsOf } from '#model/platform-object'
import type { Route, RouteBackend, RouteParent } from '#model/route'
import { queryFinding } from './findings'
import { mayBeDeployedTo } from './intended-service'

/** `causeId` identifies the absent object, so that a comparison can look for it in the base. */
export type TargetFinding = Finding & { readonly causeId?: string }

export function routeTargetFindings(cluster: Cluster): readonly TargetFinding[] {
  return [...allRoutes(cluster).values()].flatMap((route) => [
    // In a cluster, the status of the route reports whether a Gateway accepts it.
    ...(route.meta.uid === undefined ? (route.parents ?? []) : []).flatMap((one) => checkParent(cluster, route, one)),
    ...route.backends.flatMap((backend) => checkSubset(cluster, route, backend)),
  ])
}

const indexOf = memoize((cluster: Cluster) => ({
  gateways: platformObjectsOf(cluster, 'gateway'),
  istioGateways: platformObjectsOf(cluster, 'istio-gateway'),
  rules: groupBy(platformObjectsOf(cluster, 'subsets'), ({ service }) => service),
}))

/** Returns the `causeId` that each Gateway and subset of the cluster would have in a finding about its absence. */
export function routeTargetCauseIds(cluster: Cluster): readonly string[] {
  const { gateways, istioGateways, rules } = indexOf(cluster)
  return [
    ...[...gateways, ...istioGateways].map(({ meta }) => `Gateway ${keyOf(meta)}`),
    ...[...rules.values()]
      .flat()
      .flatMap(({ service, subsets }) => [...subsets.keys()].map((name) => `subset ${name} ${service}`)),
  ]
}

function checkParent(cluster: Cluster, route: Route, parent: RouteParent): readonly TargetFinding[] {
  const { meta, hostnames = [], project } = route
  const gateways = project === undefined ? indexOf(cluster).gateways : indexOf(cluster).istioGateways
  const key = keyOf(parent)
  const place = { object: refOf(meta), origin: meta.origin, path: parent.path }
  const gateway = gateways.find((one) => keyOf(one.meta) === key)
  if (gateway === undefined) {
    const near = gateways.find(
      (one) => one.meta.namespace === parent.namespace && isOneEditApart(one.meta.name, parent.name),
    )
    const moved = gateways.find((one) => one.meta.name === parent.name && !mayBeDeployedTo(cluster, one.meta, parent))
    const meant = near ?? moved
    const finding = queryFinding('check.gateway-missing', {
      ...place,
      message: `Gateway ${key} is not in the input${meant === undefined ? '' : `, which has Gateway ${keyOf(meant.meta)}`}`,
      hint: 'correct the name and namespace of the Gateway, or add it',
    })
    return [{ ...finding, severity: near ? 'error' : moved ? 'warning' : 'info', causeId: `Gateway ${key}` }]
  }
  const listeners = gateway.listeners.filter(({ name }) => parent.listener === undefined || name === parent.listener)
  const open = listeners.filter((one) => !one.isSameNamespaceOnly || meta.namespace === parent.namespace)
  const reject = (reason: string, hint: string): readonly Finding[] => [
    queryFinding('check.route-not-accepted', {
      ...place,
      message: `Gateway ${key} ${reason}, so the route gets no traffic from it`,
      hint,
    }),
  ]
  if (listeners.length === 0) return []
  if (open.length === 0) {
    const hint = `allow namespace ${meta.namespace} in ${project === undefined ? 'allowedRoutes' : 'the hosts'} of the Gateway`
    return mayBeDeployedTo(cluster, meta, parent) ? [] : reject('accepts routes only from its own namespace', hint)
  }
  const served = open.flatMap((one) => (one.hostnames.length === 0 ? '*' : one.hostnames))
  if (hostnames.length === 0 || hostnames.some((host) => served.some((other) => mayOverlap(host, other)))) return []
  return reject(
    `serves ${joinWithLimit([...new Set(served)], 3)} and not ${joinWithLimit(hostnames, 3)}`,
    'use a host name that the Gateway serves',
  )
}

/** A name with a variable or a template can have any value. */
function mayOverlap(a: string, b: string): boolean {
  const covers = (pattern: string, host: string): boolean => pattern.startsWith('*') && host.endsWith(pattern.slice(1))
  return a === b || covers(a, b) || covers(b, a) || /[^a-z\d.*-]/.test(a + b)
}

function checkSubset(cluster: Cluster, { meta }: Route, backend: RouteBackend): readonly TargetFinding[] {
  const { subset, path } = backend
  if (subset === undefined) return []
  const key = keyOf(backend)
  const rules = indexOf(cluster).rules.get(key) ?? []
  const labels = rules.map(({ subsets }) => subsets.get(subset)).find((one) => one !== undefined)
  const place = { object: refOf(meta), origin: meta.origin, path: `${path}.subset` }
  const causeId = `subset ${subset} ${key}`
  if (labels === undefined) {
    const names = rules.flatMap(({ subsets }) => [...subsets.keys()])
    const finding = queryFinding('check.subset-missing', {
      ...place,
      message: `no DestinationRule in the input defines subset ${subset} of Service ${key}${names.length === 0 ? '' : `, which has ${joinWithLimit(names, 5)}`}`,
      hint: 'correct the name, or add the subset to the DestinationRule',
    })
    return [{ ...finding, severity: names.length === 0 ? 'info' : 'error', causeId }]
  }
  const service = cluster.services.get(key)
  const pods = service === undefined ? [] : selectedPods(cluster, service)
  if (pods.length === 0 || pods.some((pod) => labelsMatchSelector(labels, pod.meta.labels))) return []
  const wanted = Object.entries(labels).map((pair) => pair.join('='))
  const finding = queryFinding('check.subset-empty', {
    ...place,
    message: `no pod of Service ${key} has ${wanted.join()}, so requests to subset ${subset} fail`,
    hint: 'correct the labels of the subset or of the pods',
  })
  return [{ ...finding, causeId }]
}
