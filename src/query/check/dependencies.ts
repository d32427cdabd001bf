/** Checks the Services that a workload names in its variables, arguments, ConfigMaps or `serviceName`. */

import { selectedPods } from '#analysis/service/cluster-index'
import { type Finding, printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { joinWithLimit } from '#base/text'
import { type Context, memoizePerContext } from '#context/context'
import { evaluateConnection } from '#context/policies'
import type { Cluster } from '#model/cluster'
import { keyOf, labelsMatchSelector, refOf } from '#model/meta'
import { namedPorts, type Pod } from '#model/pod'
import { isHeadless, type Service } from '#model/service'
import { type Workload, workloadKey } from '#model/workload'
import { ownerOf } from '#policy/evaluate/pod-owner'
import { queryFinding } from './findings'
import { intendedService } from './intended-service'
import { addressesOf, type WorkloadAddress } from './workload-addresses'

export type Dependency = WorkloadAddress & {
  readonly workload: Workload
  readonly namespace: string
  readonly name: string
  /** Set if the host is the name of one pod of the Service. */
  readonly pod?: string
}

const serviceNamePath = 'spec.serviceName'

export const dependenciesOf = memoizePerContext(({ cluster }): readonly Dependency[] =>
  [...cluster.workloads.values()].flatMap((workload) => {
    const { meta, serviceName } = workload
    const own = serviceName === undefined ? [] : [{ setting: serviceNamePath, host: serviceName }]
    return [...addressesOf(cluster, workload), ...own].flatMap((address) => {
      const target = serviceOf(cluster, address.host, meta.namespace)
      return target === undefined ? [] : { ...address, ...target, workload }
    })
  }),
)

/** Returns the Service that a host name refers to, or undefined for a host outside the cluster. */
function serviceOf(
  cluster: Cluster,
  host: string,
  own: string,
): Pick<Dependency, 'namespace' | 'name' | 'pod'> | undefined {
  const short = host.replace(/\.svc(?:\.cluster\.local\.?)?$/, '')
  const labels = short.split('.')
  const hasPod =
    short === host
      ? labels.length > 1 && /-\d+$/.test(labels[0] ?? '') && !cluster.namespaces.has(labels[1] ?? '')
      : labels.length > 2
  const pod = hasPod ? labels.shift() : undefined
  const [name = '', namespace = own, ...rest] = labels
  if (rest.length > 0 || (short === host && !cluster.namespaces.has(namespace))) return undefined
  // A name such as `mirror-1.example` is not a pod unless the input has that StatefulSet.
  if (short === host && pod !== undefined && statefulSetOf(cluster, namespace, pod) === undefined) return undefined
  return { namespace, name, ...(pod !== undefined && { pod }) }
}

function statefulSetOf({ workloads }: Cluster, namespace: string, pod: string): Workload | undefined {
  return workloads.get(workloadKey('StatefulSet', { namespace, name: pod.replace(/-\d+$/, '') }))
}

/** Dependencies with the same fault give one finding. */
export function dependencyFindings(context: Context): readonly Finding[] {
  return dependenciesOf(context).flatMap((dependency) => {
    const finding = checkDependency(context, dependency)
    if (finding === undefined) return []
    const severity = dependency.isInText === true && finding.severity === 'error' ? 'warning' : finding.severity
    return { ...finding, severity, causeId: dependencyCauseKey(finding.code, dependency) }
  })
}

/** Returns the `causeId` that joins the findings with one code about one Service. */
export function dependencyCauseKey(code: string, service: Pick<Dependency, 'namespace' | 'name'>): string {
  return `${code} ${keyOf(service)}`
}

function checkDependency(context: Context, dependency: Dependency): Finding | undefined {
  const { cluster } = context
  const { workload, setting, port } = dependency
  const key = keyOf(dependency)
  const source = dependency.configMap ?? workload.meta
  const place = { object: refOf(source), origin: source.origin, path: setting }
  const service = cluster.services.get(key)
  if (service === undefined) {
    const cause =
      setting === serviceNamePath ? governingService(cluster, dependency) : intendedService(cluster, dependency)
    // Manifests that name no namespace get one at deploy time, which can be the one in the address.
    const isUnplaced = workload.meta.namespace === 'default' && dependency.namespace !== 'default'
    const finding = queryFinding('check.dependency-missing', {
      ...place,
      message: `${setting} refers to Service ${key}, which is not in the input${cause === undefined ? '' : `; ${cause.evidence}`}`,
      hint: 'correct the name, or add the Service',
    })
    return cause === undefined || isUnplaced ? finding : { ...finding, severity: cause.severity }
  }
  if (service.type === 'ExternalName') return undefined
  const fault = nameFault(context, dependency, service)
  if (fault !== undefined) return { ...queryFinding('check.dependency-unresolved', { ...place, ...fault }), ...fault }
  if (setting === serviceNamePath || dependency.pod !== undefined) return undefined
  const ports = service.ports.filter((one) => port === undefined || one.port === port)
  const subject =
    dependency.portSetting === undefined ? `${setting} refers` : `${setting} and ${dependency.portSetting} refer`
  const [backend] = selectedPods(cluster, service)
  const target = isHeadless(service) && backend && ports[0] ? resolvePort(backend, ports[0].targetPort) : undefined
  if (port !== undefined && target !== undefined && target !== port) {
    return queryFinding('check.dependency-port-missing', {
      ...place,
      message: `${subject} to port ${port} of Service ${key}, but a headless Service does not translate it to targetPort ${target}`,
      hint: `connect to port ${target}, or give the Service a cluster IP`,
    })
  }
  if (ports.length === 0 && !isHeadless(service)) {
    const finding = queryFinding('check.dependency-port-missing', {
      ...place,
      message: `${subject} to port ${port} of Service ${key}, which has ${joinWithLimit(service.ports.map((one) => `${one.port}/${one.protocol}`))}`,
      hint: 'use a port of the Service, or add this port to it',
    })
    // A workload can publish the address of its own Service without connecting to it.
    const isOwn = service.selector !== undefined && labelsMatchSelector(service.selector, workload.template.labels)
    return isOwn ? { ...finding, severity: 'info' } : finding
  }
  const denial = mayBeUnused(dependency) ? undefined : denialOf(context, dependency, { ...service, ports })
  return denial === undefined
    ? undefined
    : queryFinding('check.dependency-blocked', {
        ...place,
        object: refOf(workload.meta),
        origin: workload.meta.origin,
        message: `${setting} refers to Service ${key}, but network policy denies the connection: ${denial.cause}`,
        hint: denial.fix ?? 'allow the connection, or remove the setting',
      })
}

function mayBeUnused({ isShared, isInText }: Dependency): boolean {
  return isShared === true || isInText === true
}

/** Explains why the name of an existing Service does not resolve as the workload needs. */
function nameFault(
  context: Context,
  dependency: Dependency,
  service: Service,
): { readonly message: string; readonly hint: string; readonly severity?: 'warning' } | undefined {
  const { workload, setting, pod, name, namespace } = dependency
  const key = keyOf(dependency)
  if (setting === serviceNamePath) {
    // Many StatefulSets name an ordinary Service and work, so only a Service that is meant for discovery is reported.
    if (isHeadless(service) || !/headless|(?:^|-)hl$/.test(name)) return undefined
    const message = `Service ${key} is not headless, so its name resolves to one virtual IP instead of the pods`
    return { message, hint: 'set clusterIP: None in the Service', severity: 'warning' }
  }
  const owner = pod === undefined ? undefined : statefulSetOf(context.cluster, namespace, pod)
  if (owner !== undefined && owner.serviceName !== name) {
    return {
      message: `${setting} refers to pod ${pod} in Service ${key}, but that name does not resolve: the serviceName of ${printRef(refOf(owner.meta))} is ${owner.serviceName ?? 'not set'}`,
      hint: 'use the same Service in the address and in serviceName',
    }
  }
  const [client] = podsByOwner(context).get(printRef(refOf(workload.meta))) ?? []
  if (client === undefined || mayBeUnused(dependency) || client.dnsConfig !== undefined) return undefined
  if (client.dnsPolicy !== 'Default' && !(client.hostNetwork && client.dnsPolicy === 'ClusterFirst')) return undefined
  return {
    message: `${setting} refers to Service ${key}, but with ${client.dnsPolicy === 'Default' ? 'dnsPolicy: Default' : 'hostNetwork'} the pods use the node's resolver instead of cluster DNS`,
    hint: `set dnsPolicy: ClusterFirst${client.hostNetwork ? 'WithHostNet' : ''}`,
  }
}

/** An absent `serviceName` is a mistake only if a headless Service selects the pods. Many StatefulSets need no pod DNS names. */
function governingService(cluster: Cluster, { workload, namespace }: Dependency): ReturnType<typeof intendedService> {
  const headless = [...cluster.services.values()].find(
    (one) =>
      one.meta.namespace === namespace &&
      isHeadless(one) &&
      one.selector !== undefined &&
      labelsMatchSelector(one.selector, workload.template.labels),
  )
  return headless && { severity: 'warning', evidence: `its pods get no DNS names in Service ${keyOf(headless.meta)}` }
}

const podsByOwner = memoizePerContext(({ cluster }) =>
  groupBy(cluster.pods.values(), (pod) => printRef(ownerOf(cluster, pod))),
)

/**
 * Explains why policies block a workload's dependency. Undefined unless every backend denies every port that the address
 * can mean.
 */
function denialOf(
  context: Context,
  { workload, port }: Dependency,
  service: Service,
): { readonly cause: string; readonly fix: string | undefined } | undefined {
  const [client] = podsByOwner(context).get(printRef(refOf(workload.meta))) ?? []
  const backends = selectedPods(context.cluster, service)
  if (client === undefined || client.hostNetwork || backends.includes(client)) return undefined
  const answers = backends.flatMap((pod) =>
    service.ports.flatMap(({ protocol, targetPort }) => {
      const number = isHeadless(service) && port !== undefined ? port : resolvePort(pod, targetPort)
      if (number === undefined) return []
      const ends = { source: { kind: 'pod', pod: client }, target: { kind: 'pod', pod } } as const
      return evaluateConnection(context, { ...ends, protocol, port: number }).answer
    }),
  )
  const [first] = answers
  if (first === undefined || answers.some(({ allowed }) => allowed !== false)) return undefined
  const { because, changes } = first.egress.decision === 'denied' ? first.egress : first.ingress
  return { cause: (because.at(-1) ?? because[0]).sentence, fix: changes[0] }
}

export function resolvePort(pod: Pod, port: number | string): number | undefined {
  return typeof port === 'number' ? port : namedPorts(pod).find(({ name }) => name === port)?.port
}
