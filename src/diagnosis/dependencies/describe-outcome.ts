/** The one wording of each fault that the resolver finds. The rules put the setting that has the address before it. */

import { printRef } from '#base/finding'
import { capitalize, joinWithLimit } from '#base/text'
import type { Cause } from '#objects/model/cause'
import { keyOf, refOf } from '#objects/model/meta'
import type { Denial, DependencyFault, Resolution } from './dependency'
import { protocolOf } from './stages/port'

export type OutcomeText = {
  readonly code: string
  readonly message: string
  readonly hint: string
  readonly cause?: Cause | undefined
  readonly title?: string
}

export function describeOutcome(resolution: Resolution, fault: DependencyFault): OutcomeText {
  const { dependency, name = { namespace: '', name: '' }, service, pod, aliases = [] } = resolution
  const { client, target, port } = dependency
  const subject = `Service ${keyOf(name)}`
  const unresolved = { code: 'check.dependency-unresolved', cause: { kind: 'no-name', service: name } } as const
  const noPort = { code: 'check.dependency-port-missing', cause: { kind: 'no-port', service: name } } as const
  const alias = aliases[0] === undefined ? '' : `, which the alias ${keyOf(aliases[0].meta)} leads to,`
  switch (fault.kind) {
    case 'no-service':
      return {
        code: 'check.dependency-missing',
        message: `${subject}${alias} does not exist`,
        hint: 'correct the name, or add the Service',
        cause: { kind: 'no-service', service: name },
      }
    case 'alias-loop':
      return {
        ...unresolved,
        message: `the externalName of ${subject} leads back to itself, so the name does not resolve`,
        hint: 'set externalName to a name that has addresses',
      }
    case 'wrong-domain':
      return {
        ...unresolved,
        message: `the cluster domain is ${fault.domain}, so ${aliases.at(-1)?.externalName ?? target} does not resolve`,
        hint: `write ${pod ? `${pod}.` : ''}${name.name}.${name.namespace}.svc${aliases.length > 0 ? `.${fault.domain}` : ', which works in any cluster'}`,
        cause: { kind: 'other', id: `cluster domain ${fault.domain}` },
      }
    case 'no-pod-name':
      return {
        ...unresolved,
        message: `pod ${pod} has no name in ${subject}: the serviceName of ${printRef(refOf(fault.owner.meta))} is ${fault.owner.serviceName ?? 'not set'}`,
        hint: 'use the same Service in the address and in serviceName',
      }
    case 'not-headless':
      return { ...unresolved, message: fault.reason, hint: 'give the pods a headless Service, with clusterIP: None' }
    case 'no-replica':
      return {
        ...unresolved,
        message: `${subject} has no pod named ${pod}, so the name does not resolve`,
        hint: 'correct the name, or scale the workload up',
      }
    case 'unresolved':
      return { ...unresolved, message: `${target} does not resolve: ${fault.reason}`, hint: fault.fix }
    case 'no-cluster-dns':
      return {
        ...unresolved,
        message: `with ${fault.setting} the pods use ${fault.resolver} instead of cluster DNS`,
        hint: fault.fix,
        ...(client.kind === 'workload' && {
          cause: { kind: 'field', object: refOf(client.workload.meta), path: 'dnsPolicy' },
        }),
      }
    case 'not-permitted':
      return {
        code: 'route.reference-not-permitted',
        message: `no ReferenceGrant in namespace ${name.namespace} allows the route to use ${subject}`,
        hint: `create a ReferenceGrant in ${name.namespace}`,
      }
    case 'not-routed':
      return {
        code: 'route.answered',
        title: `The sidecar answers HTTP ${fault.status}`,
        message: `${fault.reason}, so the client’s sidecar answers HTTP ${fault.status}`,
        hint: `correct ${printRef(refOf(fault.route))}`,
      }
    case 'no-port': {
      const ports = service?.ports ?? []
      const asked = client.kind === 'proxy' ? client.backend.port : port
      const protocol = ports.some((one) => one.port === asked) ? `/${protocolOf(dependency) ?? 'TCP'}` : ''
      const meant = ports.find((one) => one.targetPort === asked && one.port !== asked)
      return {
        ...noPort,
        message: `${subject}${alias} has no port ${asked}${protocol}; it has ${joinWithLimit(ports.map((one) => `${one.port}/${one.protocol}`)) || 'none'}`,
        hint: meant
          ? `connect to the Service port ${meant.port} instead of its targetPort`
          : 'use a port of the Service, or add this port to it',
      }
    }
    case 'untranslated-port':
      return {
        ...noPort,
        message: `${subject} is headless, so nothing translates port ${port} to targetPort ${fault.targetPort}`,
        hint: `connect to port ${fault.targetPort}, or give the Service a cluster IP`,
      }
    case 'denied':
      return {
        code: client.kind === 'proxy' ? 'route.request-denied' : 'check.dependency-blocked',
        message: fault.closestRule ? `${fault.reason}. ${capitalize(fault.closestRule.sentence)}` : fault.reason,
        hint: fault.closestRule?.fix ?? fault.fix ?? 'allow the connection',
        cause: causeOfDenial(fault) ?? { kind: 'denied', service: name },
      }
    case 'not-forwarded':
      return {
        code: 'explain.rules-stop-packets',
        title: 'Closed to this client',
        message: `${subject} gets no packets from this client at that address: ${fault.reason}`,
        hint: `call the Service by its name, ${name.name}.${name.namespace}.svc; portolan path shows the rule`,
      }
    case 'no-family':
      return { code: 'check.dependency-blocked', title: 'No IPv4 egress', message: fault.reason, hint: fault.fix }
    case 'no-route':
      return {
        code: 'platform.api-backend-unreachable',
        message: `${subject} has only pods on the overlay network, which the control plane of ${fault.platform} cannot reach`,
        hint: 'run the pods with hostNetwork: true and a free port',
        cause: { kind: 'other', id: `API server to ${keyOf(name)}` },
      }
    default:
      return {
        code: 'explain.no-endpoints',
        message: `${subject} has no ready ${service?.selector === undefined ? 'endpoint' : 'pod'}`,
        hint:
          service?.selector === undefined
            ? 'add a selector, or an EndpointSlice'
            : 'start its pods, or correct its selector',
        cause: { kind: 'no-backends', service: name },
      }
  }
}

/** One policy that blocks egress is one cause, however many destinations it blocks. A mistaken rule needs its own fix. */
function causeOfDenial({ direction, policy, clusterIpRule }: Denial): Cause | undefined {
  if (clusterIpRule !== undefined) return { kind: 'field', ...clusterIpRule }
  return direction === 'egress' && policy ? { kind: 'field', object: policy, path: 'egress' } : undefined
}

/** A blocked DNS query has the cause of the denial, and the code of a name that does not resolve. */
export function describeBlockedQuery(resolution: Resolution, denial: Denial): OutcomeText {
  const { target } = resolution.dependency
  const own = describeOutcome(resolution, denial)
  return {
    ...own,
    code: 'check.dependency-unresolved',
    title: 'A policy blocks DNS',
    message: `${denial.reason}, so ${target} does not resolve`,
    ...(denial.policy && { cause: { kind: 'field', object: denial.policy, path: denial.direction } }),
  }
}
