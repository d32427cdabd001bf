/** The pods layer: whether the selected pods are ready and have the target ports. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { compareText, joinWithLimit, pluralize } from '#base/text'
import { isTerminated } from '#network/policy/evaluate/endpoint-facts'
import { ownerOf } from '#network/policy/evaluate/pod-owner'
import { explainMissingPort, resolvePorts } from '#network/services/endpointslices/resolve-ports'
import { buildExplainLayer, type ExplainFinding, type Layer, type LayerTable } from '#objects/model/explanation'
import { hasPlaceholderName, namePods, type Pod } from '#objects/model/pod'
import type { ServicePort } from '#objects/model/service'
import { withQuote } from '#objects/reports/quote'
import { kubectlDescribeCommand } from '../describe-endpoint'
import { layerOfFinding } from '../finding-layer'
import { explainFinding } from '../findings'
import type { ServiceView } from '../service-view'
import { toExplainFinding } from '../to-explain-finding'

export function explainPods(view: ServiceView): Layer {
  const { service, pods, input } = view
  const skipped = (fact: string): Layer => ({ layer: 'pods', status: 'skipped', facts: [fact], findings: [] })
  if (service.type === 'ExternalName') return skipped('an ExternalName Service has none')
  if (service.selector === undefined) return skipped('it has no selector: its EndpointSlices define the backends')
  const findings = view.findings.filter((finding) => layerOfFinding(finding) === 'pods')
  if (input.cluster.pods.size === 0) {
    const isOpen = view.slices.given.length === 0
    if (!isOpen) return skipped('the input has no pods; add the output of kubectl get pods -A')
    return buildExplainLayer('pods', {
      facts: ['the input has no pods'],
      findings: findings.map((one) => toExplainFinding(one)),
    })
  }
  return buildExplainLayer('pods', {
    facts: factsOf(view),
    table: tableOf(pods),
    findings: [...notReady(view), ...portFindings(view), ...findings.map((finding) => toExplainFinding(finding))],
  })
}

function factsOf({ pods }: ServiceView): readonly string[] {
  const ready = pods.filter((pod) => pod.isReady).length
  const gone = pods.filter(isTerminated).length
  return [`${pluralize(pods.length, 'pod')} selected, ${ready} ready${gone === 0 ? '' : `, ${gone} finished`}`]
}

function tableOf(pods: readonly Pod[]): LayerTable {
  const rows = pods.map((pod) => [
    pod.meta.name,
    joinWithLimit(pod.podIPs) || '<none>',
    pod.nodeName ?? '<none>',
    pod.meta.deletionTimestamp === undefined ? pod.phase : 'Terminating',
    String(pod.isReady),
    portsOf(pod).join(',') || '<none>',
  ])
  return { columns: ['POD', 'ADDRESS', 'NODE', 'PHASE', 'READY', 'CONTAINER PORTS'], rows }
}

/** Lists the ports of containers and sidecars, either of which a targetPort can name. */
function portsOf({ containers, initContainers }: Pod): readonly string[] {
  const running = [...containers, ...initContainers.filter(({ restartPolicy }) => restartPolicy === 'Always')]
  return running.flatMap(({ ports }) =>
    ports.map(
      ({ name, containerPort, protocol }) => `${name === undefined ? '' : `${name}:`}${containerPort}/${protocol}`,
    ),
  )
}

/** Skips terminating pods, which the slices layer reports. */
function notReady({ service, pods }: ServiceView): readonly ExplainFinding[] {
  const unready = pods.filter((pod) => !pod.isReady && !isTerminated(pod) && pod.meta.deletionTimestamp === undefined)
  const [first] = unready
  if (first === undefined || service.publishNotReadyAddresses) return []
  return [
    explainFinding('explain.pod-not-ready', {
      about: unready.length === 1 ? first.meta : service.meta,
      path: 'status.conditions',
      message: `${pluralize(unready.length, 'pod is', 'pods are')} not ready and ${unready.length === 1 ? 'gets' : 'get'} no traffic: ${joinWithLimit(namePods(unready))}`,
      evidence: unready
        .slice(0, 10)
        .map((pod) =>
          withQuote(
            `pod ${pod.meta.name} (${joinWithLimit(pod.podIPs) || 'no address'}): phase ${pod.phase}, ${pod.waitingReason ?? 'not ready'}`,
            pod.schedulingError ?? '',
          ),
        ),
      hint: unreadyHint(first),
      command: kubectlDescribeCommand(first),
    }),
  ]
}

/** A readiness probe runs only in a running container. */
function unreadyHint({ schedulingError, waitingReason, phase }: Pod): string {
  if (schedulingError !== undefined) return 'give the pod what the scheduler reports as missing'
  const isRunning = waitingReason === undefined && phase !== 'Pending'
  return isRunning ? 'check the events and the readiness probe of the pod' : 'find out why its containers do not run'
}

function portFindings(view: ServiceView): readonly ExplainFinding[] {
  const live = view.pods.filter((pod) => !isTerminated(pod))
  if (live.length === 0) return []
  return view.service.ports.flatMap((port, at) =>
    typeof port.targetPort === 'string' ? namedPort(view, live, at) : undeclaredPort(view, live, at),
  )
}

function namedPort({ service, input }: ServiceView, live: readonly Pod[], at: number): readonly ExplainFinding[] {
  const port = service.ports[at]
  if (port === undefined) return []
  const lacking = live.filter((pod) => resolvePorts(service, pod)[at] === undefined)
  if (lacking.length === 0) return []
  const names = joinWithLimit(namePods(lacking))
  const evidence = whyLacking(lacking, port)
  const wanted = `${port.targetPort} (${port.protocol})`
  const about = service.meta
  const path = `spec.ports[${at}].targetPort`
  const owners = new Set(lacking.map((pod) => printRef(ownerOf(input.cluster, pod))))
  const causeId = `port ${wanted} of ${[...owners].sort().join(', ')}`
  const isNone = lacking.length === live.length
  const hint = `add a container port named "${port.targetPort}" with protocol ${port.protocol}, or use the number as targetPort`
  if (isNone) {
    const message = `targetPort ${wanted} resolves in no pod (${names}): port ${port.port} has no endpoints`
    return [explainFinding('explain.target-port-in-no-pod', { about, path, message, evidence, hint, causeId })]
  }
  const found = live.filter((pod) => !lacking.includes(pod))
  const message = `targetPort ${wanted} resolves in ${joinWithLimit(namePods(found))} but not in ${names}, which get no traffic on port ${port.port}`
  const finding = explainFinding('explain.target-port-in-some-pods', { about, path, message, evidence, hint, causeId })
  // A Job or a Helm hook that shares the labels of a server is not meant to get its traffic.
  if (
    lacking.every(
      (pod) =>
        /^(?:Cron)?Job$/.test(ownerOf(input.cluster, pod).kind) || pod.meta.annotations['helm.sh/hook'] !== undefined,
    )
  )
    return [{ ...finding, severity: 'info' }]
  // A pod that is not ready gets no traffic anyway.
  return [
    lacking.some((pod) => pod.isReady && pod.meta.deletionTimestamp === undefined)
      ? finding
      : { ...finding, severity: 'warning' },
  ]
}

/** Groups pods with the same reason on one line. */
function whyLacking(pods: readonly Pod[], port: ServicePort): readonly string[] {
  const byReason = groupBy(
    pods,
    (pod) => `${explainMissingPort(pod, port)} (declared: ${joinWithLimit(portsOf(pod)) || 'none'})`,
  )
  return [...byReason].map(
    ([reason, alike]) =>
      `${pluralize(alike.length, 'pod')} ${alike.every(hasPlaceholderName) ? 'of ' : ''}${joinWithLimit(namePods(alike))}: ${reason}`,
  )
}

/** The command that lists listening sockets, by protocol. */
const listeners: Readonly<Record<string, string>> = { TCP: 'ss -ltn', UDP: 'ss -lun', SCTP: 'ss -lSn' }

/** A containerPort is only informational, but a targetPort that differs from all declared ports is usually a mistake. */
function undeclaredPort({ service }: ServiceView, live: readonly Pod[], at: number): readonly ExplainFinding[] {
  const port = service.ports[at]
  if (port === undefined) return []
  const containers = (pod: Pod): Pod['containers'] => [...pod.containers, ...pod.initContainers]
  const declares = live.filter((pod) => containers(pod).some(({ ports }) => ports.length > 0))
  const wrong = declares.filter((pod) =>
    containers(pod).every(({ ports }) =>
      ports.every((one) => one.containerPort !== port.targetPort || one.protocol !== port.protocol),
    ),
  )
  if (wrong.length === 0) return []
  const ports = [...new Set(wrong.flatMap(portsOf))].sort(compareText)
  const right = declares.filter((pod) => !wrong.includes(pod))
  // Another targetPort would break the pods that work.
  const hint =
    right.length > 0
      ? `narrow the selector to ${joinWithLimit(namePods(right), 3)}, which ${right.length === 1 ? 'has' : 'have'} that port, or change the labels of the other pods`
      : `set targetPort to the port that the program listens on (${listeners[port.protocol] ?? 'ss -ln'} in the pod)`
  return [
    explainFinding('explain.target-port-undeclared', {
      about: service.meta,
      path: `spec.ports[${at}].targetPort`,
      message: `targetPort ${port.targetPort}/${port.protocol} is not declared by ${joinWithLimit(
        namePods(wrong),
        5,
      )}: connections are refused if nothing listens on it`,
      evidence: [`declared: ${joinWithLimit(ports)}`],
      hint,
    }),
  ]
}
